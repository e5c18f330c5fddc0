tls:
  certificates:
    - certFile: /proxy/cert.pem
      keyFile: /proxy/key.pem
  # Without a default certificate, Traefik generates a key at each change of a container, and that delays the change.
  stores:
    default:
      defaultCertificate:
        certFile: /proxy/cert.pem
        keyFile: /proxy/key.pem
