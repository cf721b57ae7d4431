//go:build docker

package dashboard

import "shoal/internal/test/tiertest"

// cloneAndRehearse leaves the rehearsal to the full tier, because the journey has one.
func (s *scenario) cloneAndRehearse() {
	s.open("/stacks/shop")
	s.click("#heading [data-dialog]", "Clone")
	s.fillField("host", "copy.test")
	s.awaitText("#clone .command code", "^shoal clone shop shop-test --host copy.test$")
	s.checkLayout("clone-dialog")
	s.submit("Clone", "(?s)Cloning shop as shop-test.*shown only once")
	s.open("/stacks/shop-test")
	s.awaitText("#live", "(?s)Clone of.*shop.*Data as of")
	s.awaitText("#summary", "http://copy.test")
	s.checkLayout("clone")
	s.open("/stacks")
	s.awaitText("#stack-shop-test", "Clone of shop")
	s.shoal("stack", "rm", "--volumes", "shop-test")
	if !tiertest.Full() {
		return
	}
	s.checkout.Expect(s.t, `sed "s/httpd -f/echo no such column; exit 3; &/" compose.yaml >bad.yaml; shoal deploy --rehearse --dry-run -c bad.yaml shop`, 1)
	s.open("/stacks/shop")
	s.awaitText("#timeline", "(?s)the rehearsal has failed.*The clone serves like production.*no such column")
	s.checkLayout("rehearsal")
}
