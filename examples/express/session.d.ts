// Tells editors and the type checker what a session of this application contains.
import "express-session";

declare module "express-session" {
  interface SessionData {
    user: string;
  }
}
