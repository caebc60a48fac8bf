FROM python:3.15-slim
RUN python3 -c "import psycopg2, redis" || pip install --no-cache-dir psycopg2-binary redis
WORKDIR /srv
COPY app.py common.py migrate.py worker.py ./
USER nobody
CMD ["python3", "app.py"]
