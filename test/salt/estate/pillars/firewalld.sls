firewalld:
  zone: internal
  ports:
    '9100': tcp
    '22': tcp
