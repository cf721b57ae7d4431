create table products (
    id serial primary key,
    name text not null,
    checksum text, -- of the photo; null until the worker has processed it
    added_at timestamptz not null default now()
);
