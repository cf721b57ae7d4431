-- Migrations run before every upgrade, so they must be safe to repeat.
CREATE TABLE IF NOT EXISTS products (id integer PRIMARY KEY, name text NOT NULL);
INSERT INTO products VALUES (1, 'Teapot') ON CONFLICT DO NOTHING;
