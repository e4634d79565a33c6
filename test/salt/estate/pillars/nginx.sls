nginx:
  worker_processes: 4
  sample_rate: 1.0
  locations:
    /static: {root: /srv/www}
    /: {proxy_pass_header: Server}
firewalld:
  ports:
    '443': tcp
    '80': tcp
users:
  deploy:
    uid: 2100
