users:
  operator:
    uid: 2001
    password: $6$rounds$hash-of-the-operator
    groups: [{{ 'sudo' if grains['os_family'] == 'Debian' else 'wheel' }}, adm]
  backup:
    uid: 2002
    fullname: Nächtliche Sicherung
