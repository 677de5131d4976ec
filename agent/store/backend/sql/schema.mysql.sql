CREATE TABLE IF NOT EXISTS rondel_sessions (
  id         varbinary(255)  NOT NULL PRIMARY KEY,
  version    varbinary(64)   NOT NULL, -- GENERATION-NUMBER
  dead       boolean         NOT NULL,
  group_name varbinary(1024) NOT NULL,
  principal  varbinary(1024) NOT NULL,
  size       bigint          NOT NULL,
  saved      bigint          NOT NULL, -- milliseconds since 1970
  deadline   bigint          NOT NULL, -- milliseconds since 1970
  data       longblob        NOT NULL,
  KEY rondel_sessions_deadline (deadline),
  KEY rondel_sessions_group (group_name, id),
  KEY rondel_sessions_principal (principal, id)
) ENGINE = InnoDB;
CREATE TABLE IF NOT EXISTS rondel_store (
  version integer NOT NULL PRIMARY KEY, -- of these tables
  id      varbinary(16)                 -- of this store: the first agent sets it
) ENGINE = InnoDB;
INSERT INTO rondel_store (version) SELECT 1 FROM dual WHERE NOT EXISTS (SELECT 1 FROM rondel_store);
