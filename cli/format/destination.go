package format

import (
	"cmp"
	"strings"
	"time"

	"shoal/api/notify"
)

// DestinationRow is a row of `notify ls`.
type DestinationRow struct {
	Name, Type, Server, To, Delay, LastSent, Error string
	Problems                                       int
}

// Destinations is the table of `notify ls`.
func Destinations() Table {
	return Table{
		Default: "{{.Name}}\t{{.Type}}\t{{.Server}}\t{{.To}}\t{{.Problems}}\t{{.LastSent}}\t{{.Error}}",
		Quiet:   "{{.Name}}",
		Headers: map[string]string{
			"Name": "NAME", "Type": "TYPE", "Server": "SERVER", "To": "TO", "Delay": "DELAY",
			"Problems": "PROBLEMS", "LastSent": "LAST SENT", "Error": "ERROR",
		},
	}
}

// DestinationRows returns a row for each destination.
func DestinationRows(destinations []notify.Destination) []DestinationRow {
	rows := make([]DestinationRow, len(destinations))
	for i, d := range destinations {
		rows[i] = DestinationRow{
			Name: d.Name, Type: string(d.Type), Server: d.Server, To: strings.Join(d.To, ", "), Delay: d.Delay.String(),
			Problems: len(d.Problems), LastSent: cmp.Or(d.SentAt, d.CreatedAt).UTC().Format(time.RFC3339), Error: d.Error,
		}
	}
	return rows
}
