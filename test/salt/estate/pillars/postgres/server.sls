include:
  - accounts

postgres:
  version: 17
  cluster_name: {{ salt['grains.get']('id') }}
  acls:
    - [host, shop, shop, 192.0.2.0/24]
firewalld:
  ports:
    '5432': tcp
