import express from 'express';
import session from 'express-session';
import { RedisStore } from 'connect-redis';
import { createClient } from 'redis';

const client = await createClient({ url: 'redis://127.0.0.1:8703' })
  .on('error', console.error) // without a listener, Node exits when the agent restarts
  .connect();
const app = express();
app.use(session({ store: new RedisStore({ client }), secret: 'change me', resave: false, saveUninitialized: false }));
app.get('/', (req, res) => res.send(`visit ${req.session.visits = (req.session.visits ?? 0) + 1}`));
app.listen(8080);
