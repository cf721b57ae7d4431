package jobspec

import "testing"

func TestSevenIsSunday(t *testing.T) {
	for days, same := range map[string]string{
		"7": "0", "7-7": "0", "1,7": "0,1", "5-7": "0,5,6", "1-7": "0-6", "0-7": "0-6", "Mon-Sun": "0-6", "sat-SUN": "0,6",
		"Sun-Sun": "0", "Sun-Tue": "0-2", "1-7/2": "0,1,3,5", "2-7/2": "2,4,6", "1-7/9223372036854775807": "1",
	} {
		for _, prefix := range []string{"0 2 * * ", "0 7 7 7 7 "} {
			if got, want := timetable(t, prefix+days).specs[0], timetable(t, prefix+same).specs[0]; *got != *want {
				t.Errorf("%s%s: got %+v, want %+v", prefix, days, got, want)
			}
		}
	}
}
