// Package standing decides what a member may do: serve under a lease, wait, or serve alone (S1, S2).
//
//	         lease over                      nobody with a lease for 4 s
//	Leased ──────────────▶ Waiting ────────────────────────────────▶ Alone
//	       ◀──────────────         ◀────────────────────────────────
//	           grant                a newer table, or somebody has a lease
//
// A member that is alone has a side: the others that answer its pings.
//
// The package knows nothing of records, and sends nothing. Package replicate tells it what happens.
package standing
