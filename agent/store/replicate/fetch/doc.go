// Package fetch asks other members for their records of a session before this member serves it (S2, S6).
//
// They may have acknowledged writes without this member. A request that came before those are merged would change
// an older record, and its later stamps would replace what they have acknowledged. A member that is alone asks its
// side. Any other asks the members that may have hinted records, until these say that they have none.
//
// The package owns the list of those members, and the requests that wait for them. It touches no record: package
// handoff merges what they send.
package fetch
