tls:
  certificates:
    - certFile: /proxy/cert.pem
      keyFile: /proxy/key.pem
