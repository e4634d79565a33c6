/** A hook, the command that runs it by hand, and what it prints. */
export type HookExample = { event: string; name: string; script: string; command: string; output: string };

/** One hook for each event that has no section under "Examples" in docs/automation/hooks.md. */
export const EXTRA_HOOK_EXAMPLES: readonly HookExample[] = [
  {
    event: 'node-pre-deletion',
    name: '10-keep-databases',
    script: `#!/bin/sh
case ",$RUDDER_NODE_ROLES," in
*,database,*) echo "$RUDDER_NODE_ID holds data" >&2; exit 1 ;;
esac
echo "$RUDDER_NODE_ID may go"`,
    command: 'hooks run node-pre-deletion --master salt-east --minion shop-1.example',
    output: 'shop-1.example may go',
  },
  {
    event: 'node-inventory-received-pending',
    name: '20-ask',
    script: `#!/bin/sh
echo "$RUDDER_NODE_HOSTNAME ($RUDDER_NODE_OS_STRING) wants to be a minion of $RUDDER_NODE_POLICY_SERVER_ID"`,
    command: 'hooks run node-inventory-received-pending --master salt-east --minion shop-1.example',
    output: 'shop-1.example (Debian GNU/Linux 13) wants to be a minion of salt-east',
  },
  {
    event: 'node-inventory-received-accepted',
    name: '20-addresses',
    script: `#!/bin/sh
file=\${TMPDIR:-/tmp}/addresses-$RUDDER_NODE_ID
echo "$RUDDER_NODE_IPS" > "$file"
echo "$RUDDER_NODE_ID has $(wc -w < "$file") addresses"`,
    command: 'hooks run node-inventory-received-accepted --master salt-east --minion shop-1.example',
    output: 'shop-1.example has 2 addresses',
  },
  {
    event: 'node-inventory-received-failed',
    name: '20-look',
    script: `#!/bin/sh
echo "unusable: \${RUDDER_INVENTORY_PATH##*/}: $COLONNADE_ERROR_MESSAGE"`,
    command:
      'hooks run node-inventory-received-failed --set RUDDER_INVENTORY_PATH=/srv/inventories/shop-9.json --set COLONNADE_ERROR_MESSAGE=no-JSON',
    output: 'unusable: shop-9.json: no-JSON',
  },
  {
    event: 'node-post-acceptance',
    name: '20-register',
    script: `#!/bin/sh
echo "$RUDDER_NODE_HOSTNAME is accepted, but the inventory of others is closed today"
exit 33`,
    command: 'hooks run node-post-acceptance --master salt-east --minion shop-1.example',
    output: 'shop-1.example is accepted, but the inventory of others is closed today',
  },
  {
    event: 'node-post-deletion',
    name: '20-clean',
    script: `#!/bin/sh
rm -f "\${TMPDIR:-/tmp}/addresses-$RUDDER_NODE_ID"
echo "nothing of $RUDDER_NODE_ID is left"`,
    command: 'hooks run node-post-deletion --master salt-east --minion shop-1.example',
    output: 'nothing of shop-1.example is left',
  },
  {
    event: 'policy-generation-pre-start',
    name: '10-window',
    script: `#!/bin/sh
[ ! -e /etc/colonnade/freeze ] || { echo "the estate is frozen" >&2; exit 1; }
echo "go"`,
    command: 'hooks run policy-generation-pre-start',
    output: 'go',
  },
  {
    event: 'policy-generation-started',
    name: '20-note',
    script: `#!/bin/sh
echo "a generation began in \${RUDDER_GENERATION_DATETIME%%-*}" | sed 's/[0-9][0-9]*/a year/'`,
    command: 'hooks run policy-generation-started',
    output: 'a generation began in a year',
  },
  {
    event: 'policy-generation-node-finished',
    name: '20-size',
    script: `#!/bin/sh
test -s "$RUDDER_POLICIES_DIRECTORY_CURRENT/pillar.json" && echo "$RUDDER_NODE_ID has policies"`,
    command: 'hooks run policy-generation-node-finished --master salt-east --minion shop-1.example',
    output: 'shop-1.example has policies',
  },
  {
    event: 'policy-generation-failed',
    name: '20-tell',
    script: `#!/bin/sh
[ -r "$RUDDER_ERROR_MESSAGE_PATH" ] && tail -n +2 "$RUDDER_ERROR_MESSAGE_PATH" || echo "no reason given"`,
    command: 'hooks run policy-generation-failed',
    output: 'no reason given',
  },
  {
    event: 'pillar-changed',
    name: '20-tell',
    script: `#!/bin/sh
echo "$COLONNADE_EVENT_TYPE of $COLONNADE_EVENT_SUBJECT"`,
    command:
      'hooks run pillar-changed --set COLONNADE_EVENT_TYPE=colonnade.pillar.updated.v1 --set COLONNADE_EVENT_SUBJECT=/pillars/1 --set COLONNADE_EVENT_DATA={}',
    output: 'colonnade.pillar.updated.v1 of /pillars/1',
  },
  {
    event: 'review-changed',
    name: '20-tell',
    script: `#!/bin/sh
echo "see $COLONNADE_EVENT_SUBJECT"`,
    command:
      'hooks run review-changed --set COLONNADE_EVENT_TYPE=colonnade.proposal.created.v1 --set COLONNADE_EVENT_SUBJECT=/proposals/0my5sy05jf91 --set COLONNADE_EVENT_DATA={}',
    output: 'see /proposals/0my5sy05jf91',
  },
  {
    event: 'key-changed',
    name: '20-tell',
    script: `#!/bin/sh
echo "copy the keyring: $COLONNADE_EVENT_TYPE"`,
    command:
      'hooks run key-changed --set COLONNADE_EVENT_TYPE=colonnade.key.activated.v1 --set COLONNADE_EVENT_SUBJECT=/keys/pillars --set COLONNADE_EVENT_DATA={}',
    output: 'copy the keyring: colonnade.key.activated.v1',
  },
  {
    event: 'tls-rotated',
    name: '20-reload',
    script: `#!/bin/sh
case $COLONNADE_EVENT_TYPE in colonnade.tls.secrets_synced.v1|colonnade.tls.node_rotated.v1) ;; *) exit 0 ;; esac
echo "certificate of $COLONNADE_EVENT_SUBJECT is new"`,
    command:
      'hooks run tls-rotated --set COLONNADE_EVENT_TYPE=colonnade.tls.secrets_synced.v1 --set COLONNADE_EVENT_SUBJECT=main --set COLONNADE_EVENT_DATA={}',
    output: 'certificate of main is new',
  },
  {
    event: 'audit-alert',
    name: '20-page',
    script: `#!/bin/sh
echo "ALERT $COLONNADE_EVENT_SUBJECT"`,
    command:
      'hooks run audit-alert --set COLONNADE_EVENT_TYPE=colonnade.audit.alert.v1 --set COLONNADE_EVENT_SUBJECT=/audit/webhook --set COLONNADE_EVENT_DATA={}',
    output: 'ALERT /audit/webhook',
  },
];
