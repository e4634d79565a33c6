base:
  '*':
    - users
    - openssh
    - firewalld
  'web-*':
    - nginx
  'site:dmz':
    - match: grain
    - dmz
  databases:
    - match: nodegroup
    - postgres.*
