openssh:
  Port: 22
  PasswordAuthentication: 'no'
  matches:
    uploads: {ForceCommand: internal-sftp, ChrootDirectory: /srv/uploads}
    '*': {X11Forwarding: 'no'}
