FROM python:3-alpine
COPY app.py /
CMD ["python3", "/app.py"]
