firewalld:
  zone: dmz
openssh:
  Port: 2222
