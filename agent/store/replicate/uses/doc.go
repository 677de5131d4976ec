// Package uses tells replicas when sessions were last used, so that a next owner evicts the same ones as this owner
// would (E9). It covers the uses that change no record: reads of keys, and renewals.
//
// It promises nothing about their arrival. No answer waits for them, and a lost one is not sent again: the session's
// next use replaces it. It moves no deadline, which is the job of package touch.
package uses
