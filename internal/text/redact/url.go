package redact

import "shoal/internal/text/lazyregexp"

var urlPassword = lazyregexp.New(`(://[^/?#:]*:)([^/?#]*)@`)

// URLPasswords returns the passwords of the URLs in text.
func URLPasswords(text string) (passwords []string) {
	for _, match := range urlPassword.FindAllStringSubmatch(text, -1) {
		passwords = append(passwords, match[2])
	}
	return passwords
}

// HideURLPasswords replaces the passwords of the URLs in text.
func HideURLPasswords(text, placeholder string) string {
	return urlPassword.ReplaceAllString(text, "${1}"+placeholder+"@")
}
