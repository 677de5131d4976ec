CREATE TABLE IF NOT EXISTS rondel_sessions (
  id         bytea   PRIMARY KEY,
  version    text    NOT NULL, -- GENERATION-NUMBER
  dead       boolean NOT NULL,
  group_name bytea   NOT NULL,
  principal  bytea   NOT NULL,
  size       bigint  NOT NULL,
  saved      bigint  NOT NULL, -- milliseconds since 1970
  deadline   bigint  NOT NULL, -- milliseconds since 1970
  data       bytea   NOT NULL
);
CREATE INDEX IF NOT EXISTS rondel_sessions_deadline ON rondel_sessions (deadline);
CREATE INDEX IF NOT EXISTS rondel_sessions_group ON rondel_sessions (group_name, id) WHERE group_name <> '';
CREATE INDEX IF NOT EXISTS rondel_sessions_principal ON rondel_sessions (principal, id) WHERE principal <> '';
CREATE TABLE IF NOT EXISTS rondel_store (
  version integer PRIMARY KEY, -- of these tables
  id      bytea                -- of this store: the first agent sets it
);
INSERT INTO rondel_store (version) SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM rondel_store);
