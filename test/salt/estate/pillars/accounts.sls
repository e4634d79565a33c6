postgres:
  roles:
    shop: {password: password-of-the-shop, createdb: false}
    '10': {login: false}
