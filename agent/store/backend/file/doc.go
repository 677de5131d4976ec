// Package file keeps sessions in a directory, one file for each session. Agents may share the
// directory, also over NFS.
//
// It promises that what Save and Extend have acknowledged survives a loss of power, and that no
// agent, however late, undoes what another one has acknowledged. For that, the name of a
// session's file is its state:
//
//	ID,VERSION,LABELS,SUM,DEADLINE
//
// The sum depends on a random salt, so no name comes back. Every change renames or removes the
// file under exactly the name that it was computed from. Of two changes that were computed from
// one state, only one finds the file; a change that was delayed for an hour finds none.
//
//	Save    writes NEXT+ and syncs it; renames STATE to NEXT-, which is the moment of the change;
//	        renames NEXT+ to NEXT; syncs the directory; removes NEXT-
//	Extend  renames STATE to the same with a later deadline
//	Sweep   removes STATE
//
// If a writer stops behind the moment of the change, there are NEXT- and NEXT+: the next one that
// looks for the session does the rest. A new session has no file to rename. Its writer creates
// "ID,new", which fails while there is one, and renames it to the first state.
//
// The sum and a second one in the file cover all bytes. A file that does not match them is moved
// to the folder "damaged" and named in the log; its session is then lost, and no older version
// takes its place.
//
// Whoever can write in the directory could replace sessions, so only the agent's user may open it and
// the folders in it. Open refuses a directory with other rights; folders get the right ones, and one
// that belongs to another user is an error. Lists and sweeps skip what is not a folder. A link, a
// pipe or a device in place of a session's file is not read, and moved like a damaged file.
//
// Directories are small (16 for each slot), so that looking for a session reads few names, and
// their names order the sessions by id.
//
// It relies on what Linux file systems with a journal do: renames are atomic, and those in one
// directory reach the disk in their order. NFS needs version 4, the server's option "sync" and
// the client's "cto" (both are defaults): then an opened file or directory is what the server has.
// What a client found missing it asks for again only after it has opened the directory above.
// A call that a server executes twice, since its response was lost, does no harm. With "hard"
// (the default) a call may hang; it still returns when its context ends, and may be made later.
// SMB and tools that copy files between machines are not suitable.
package file
