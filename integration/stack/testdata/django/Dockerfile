FROM lab/django:debian
COPY notes /app/notes
