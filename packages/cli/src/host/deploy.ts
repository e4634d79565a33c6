import { ColonnadeError, quantity } from '@colonnade/contracts';
import type { Finding, Installation } from '@colonnade/deploy';
import { fromPlain } from '@colonnade/value';
import manifest from '../../../../package.json' with { type: 'json' };
import { defineCommand } from '../command.ts';
import { EXIT } from '../errors.ts';
import type { Session } from '../session.ts';
import { closest } from '../terminal/closest.ts';
import { escapeLine } from '../terminal/escape.ts';
import { secondsIfGiven } from '../terminal/option-values.ts';
import { confirm, YES_OPTION } from '../terminal/prompt.ts';
import { apiSettings, profileToSave, saveProfile } from './profiles.ts';
import { describeSignIn } from './sign-in-flows.ts';

const FILE = {
  file: { value: 'FILE', help: 'description of the installation (default: colonnade.yaml)' },
} as const;
const RECOVERY_KEY = {
  'recovery-key': { value: 'FILE', help: 'private key of age, for a root key that "root_key" protects' },
} as const;

/** What works on a whole installation, from its description. */
export const DEPLOY = [
  defineCommand({
    path: 'deploy apply',
    group: 'install or upgrade Colonnade on the hosts of colonnade.yaml',
    summary: 'install, change or upgrade Colonnade on the hosts of colonnade.yaml',
    details:
      'Works over SSH, as root or with sudo. Without "release" or "image", it installs the version of this command. A first run creates secrets and certificates in the folder "secrets" beside the description. Restarts only what changed, one process at a time, and stops at the first that does not become ready. Skips a host of a cluster that is down. Asks before it replaces a credential, drops a host, moves an audit log, restarts a server while another is down, or gives Redis a certificate that a master cannot check. You can run it again at any point. With --recovery-key, it protects the root key as "root_key" says, and deletes the plain copies. Later runs need that key only for a new host, TPM or HSM.',
    options: {
      ...FILE,
      ...RECOVERY_KEY,
      'dry-run': { help: 'list what would change, and change nothing' },
      renew: {
        value: 'NAME',
        repeat: true,
        help: 'make this file of "secrets" anew, and give it to the hosts; repeatable',
      },
      ...YES_OPTION,
    },
    examples: [
      ['deploy apply', 'with colonnade.yaml of this folder'],
      ['deploy apply --dry-run', 'what would change'],
    ],
    async run(session, { options }) {
      const opened = await open(session, options, { createSecrets: true });
      if (!options['dry-run']) return await apply(session, opened, options.renew, options.yes);
      const { deploy, site } = opened;
      const changes = await deploy.listChanges(site, await deploy.makePlan(site, options.renew));
      if (session.json) await session.out.json(fromPlain({ changes }));
      else await session.out.fields(changes.map(({ where, what, change }) => [`${where}: ${what}`, change]));
      session.out.note(`dry run: ${quantity(changes.length, 'change')}; nothing was changed`);
    },
  }),
  defineCommand({
    path: 'deploy recover',
    summary: 'rebuild a lost folder "secrets" from the hosts',
    details:
      'Writes each missing file that the hosts hold, the root key too, and those of "files" and "hooks.d". No host holds the keys of the CAs, or the operator\'s own keys and passwords. After asking, the command makes those anew and applies the description, which restarts the servers. Salt masters keep their credentials.',
    options: { ...FILE, ...YES_OPTION },
    examples: [['deploy recover --yes', 'with only colonnade.yaml in this folder']],
    async run(session, { options }) {
      const opened = await open(session, options, { createSecrets: true });
      const { recovered, lost, changed } = await opened.deploy.recoverFiles(opened.site);
      session.out.note(`recovered ${quantity(recovered.length, 'file')} from the hosts`);
      // After an interruption, the new files are here and not yet on the hosts.
      if (lost.length + changed.length === 0)
        return await report(session, { secrets: opened.site.secrets.path('') });
      if (lost.length > 0) session.out.note(`no host holds ${lost.join(', ')}`);
      await apply(session, opened, lost, options.yes);
    },
  }),
  defineCommand({
    path: 'deploy files',
    summary: 'write the Kubernetes manifests, or the files of each host, and install nothing',
    details:
      'The files hold secrets: delete them after use. Keep the folder "secrets", which a restore needs.',
    args: { dir: { help: 'a new folder, or one that this command wrote' } },
    options: {
      ...FILE,
      renew: { value: 'NAME', repeat: true, help: 'make this file of "secrets" anew; repeatable' },
      ...RECOVERY_KEY,
      'delete-plain-key': { help: 'delete secrets/root-key, once crypto-kms runs with the protected key' },
    },
    examples: [['deploy files out', 'then: kubectl apply -k out']],
    async run(session, { args, options }) {
      const { deploy, site } = await open(session, options, { createSecrets: true });
      const deletes = options['delete-plain-key'];
      if (deletes && site.description.root_key === undefined)
        throw new ColonnadeError(
          'misconfigured',
          '--delete-plain-key needs "root_key" in the description: the plain file is the only copy',
        );
      await deploy.checkRetirement(site, options.renew);
      await report(session, { folder: args.dir, files: deploy.writeFiles(site, args.dir, options.renew) });
      for (const news of deploy.forgetAdminToken(site)) session.out.note(news);
      if (deletes && deploy.plainKeysOf(site).length > 0) {
        deploy.deletePlainKeys(site);
        session.out.note('The plain root key is deleted.');
      }
      if (deploy.plainKeysOf(site).length > 0)
        session.out.note(
          'The plain root key is still in "secrets". Once crypto-kms runs with these files, run this again with --delete-plain-key.',
        );
      session.out.note(
        `Delete ${args.dir} after use: it holds secrets. Keep the folder "secrets", which a restore needs.`,
      );
    },
  }),
  defineCommand({
    path: 'deploy login',
    summary: 'sign in as an admin with the root key, once the bootstrap token is retired',
    details:
      'Needs no issuer and no SSH, and changes no host. The command opens the root key with --recovery-key, or else with "unwrap". The sign-in lasts an hour, has an audit record, and is kept in a profile, as that of "login" is.',
    options: { ...FILE, ...RECOVERY_KEY },
    examples: [['deploy login --recovery-key recovery.txt', 'while the issuer is down']],
    async run(session, { options }) {
      const { deploy, site } = await open(session, options);
      const { name, before } = profileToSave(session.env, session.chosen);
      const signedIn = await deploy.signInWithRootKey(site);
      const own = before?.url === site.url ? before : undefined;
      const ca_file = own?.ca_file ?? site.secrets.path('ca.crt');
      const file = await saveProfile(session.env, name, {
        ...own,
        url: site.url,
        token: signedIn.token,
        ca_file,
      });
      if (session.json) await session.out.json({ profile: name, url: site.url, file });
      else await session.out.line(escapeLine(describeSignIn(signedIn)));
    },
  }),
  defineCommand({
    path: 'deploy master',
    summary: 'register a Salt master, add its user to every Redis, and write its files',
    details:
      'For a master that is registered, the command makes the files that are missing. Its earlier credentials stay valid. A new master is sealed if secrets/bridge-key exists. A master with a colonnade.conf there stays sealed or plain.',
    args: { id: { help: 'logical master: A–Z a–z 0–9 . _ -' } },
    options: FILE,
    examples: [['deploy master salt-east', 'writes secrets/masters/salt-east']],
    async run(session, { args, options }) {
      const { deploy, site } = await open(session, options);
      await report(session, { folder: await deploy.addMaster(site, args.id) });
      session.out.note(
        'Copy the folder to /etc/salt/colonnade on the master, and its colonnade.conf to /etc/salt/master.d.',
      );
    },
  }),
  defineCommand({
    path: 'deploy provision',
    summary: 'set up the replica set, its users and the streams, on servers that run',
    details: '"deploy apply" and the Job in Kubernetes do this themselves, without --shrink.',
    options: {
      ...FILE,
      shrink: { help: 'allow smaller streams, and removing the reader of the audit webhook' },
    },
    examples: [['deploy provision', 'after your own tools installed the files of "deploy files"']],
    async run(session, { options }) {
      const { deploy, site } = await open(session, options);
      await deploy.provision(site, options.shrink);
      await report(session, { provisioned: site.url });
    },
  }),
  defineCommand({
    path: 'doctor',
    summary: 'check the hosts that "deploy" installed',
    details:
      'Checks every process, majorities, the version of NATS and whether it stores, copies of streams, users of Redis, unsealed masters, standby hook-runners and their hooks, clocks, disks, file rights, certificates, tokens and the ages of the last backup and the last proven backup. Changes nothing. Exit code 8 if a check fails.',
    options: {
      ...FILE,
      timeout: { value: 'SPAN', help: 'how long to wait for a slow process (default: 15s)' },
    },
    examples: [['doctor', 'one line for each check, faults last']],
    async run(session, { options }) {
      const { deploy, site } = await open(session, options);
      const findings = await deploy.examine(
        site,
        Number(secondsIfGiven('timeout', options.timeout) ?? 15n) * 1000,
      );
      const faults = findings.filter(({ ok }) => !ok);
      const mark = ({ ok, warning }: Finding) => (warning ? 'WARN ' : ok ? 'ok   ' : 'FAULT');
      const row = (one: Finding) => [`${mark(one)} ${one.check}`, one.detail] as const;
      if (session.json) await session.out.json(fromPlain({ findings }));
      else await session.out.fields([...findings.filter(({ ok }) => ok), ...faults].map(row));
      session.out.note(`${faults.length} of ${findings.length} checks failed`);
      return faults.length === 0 ? EXIT.ok : EXIT.differs;
    },
  }),
  defineCommand({
    path: 'backup create',
    group: 'back up an installation, prove a backup, or restore it',
    summary: 'back up the estate, keys, streams, audit log and hooks at one moment',
    details:
      'The API pauses while the estate and the streams are copied. Known minions keep getting pillars. A cluster can be backed up with one host down. The backup has no plain root key: keep the folder "secrets" apart from it. For Kubernetes, the command runs kubectl with its current context.',
    args: { dir: { help: 'a new folder' } },
    options: FILE,
    examples: [['backup create backups/monday', 'of the installation of colonnade.yaml']],
    async run(session, { args, options }) {
      const { deploy, site } = await open(session, options);
      const { created_at } = await deploy.createBackup(site, args.dir);
      await report(session, { folder: args.dir, created_at });
    },
  }),
  defineCommand({
    path: 'backup drill',
    summary: 'prove a backup by restoring it on this machine',
    details:
      'Restores into a temporary folder, counts rows and messages, decrypts every secret, verifies the audit logs, and signs in with a new admin token. No hook runs. The command needs nats-server on the PATH, and the root key in the folder "secrets". It opens a protected root key with --recovery-key, or else with "unwrap". "doctor" then shows the age of this backup. Exit code 7 if the backup is damaged, and 2 if its backup.json cannot be read.',
    args: { dir: { help: 'folder of "backup create"' } },
    options: { ...FILE, ...RECOVERY_KEY },
    examples: [['backup drill backups/monday', 'the installation goes on undisturbed']],
    async run(session, { args, options }) {
      const { deploy, site } = await open(session, options);
      await report(session, await deploy.drillBackup(site, args.dir));
    },
  }),
  defineCommand({
    path: 'backup restore',
    summary: 'install colonnade.yaml with the data of a backup',
    details:
      'You can restore to one host or several, also to new hosts, or into a new namespace of Kubernetes. The root key in the folder "secrets" is enough, or with "root_key" a recovery key: the command makes the other files anew, and lists what each master needs. Without a folder "hooks.d", it takes that of the backup. It checks backup, key and hosts before it changes anything. After an interruption, run it again with --replace; in Kubernetes, delete the namespace first.',
    args: { dir: { help: 'folder of "backup create"' } },
    options: {
      ...FILE,
      ...RECOVERY_KEY,
      replace: { help: 'stop what runs on the hosts, and move its data aside' },
      verify: { help: 'run "backup drill" first, and count the messages of each restored stream' },
      ...YES_OPTION,
    },
    examples: [
      ['backup restore backups/monday', 'onto empty hosts'],
      ['backup restore backups/monday --replace', 'return an installation to the backup'],
    ],
    async run(session, { args, options }) {
      const { deploy, site } = await open(session, options, { createSecrets: true });
      if (options.replace && site.hosts.length > 0)
        await confirm(`replace all data on ${site.hosts.join(', ')}`, options.yes);
      await report(session, { url: site.url, ...(await deploy.restoreBackup(site, args.dir, options)) });
    },
  }),
  defineCommand({
    path: 'backup verify',
    summary: 'compare every file of a backup with its checksum',
    args: { dir: { help: 'folder of "backup create"' } },
    examples: [['backup verify backups/monday', 'needs no host and no secret']],
    async run(session, { args }) {
      const { verifyBackup } = await import('@colonnade/deploy');
      const { created_at, version, files } = await verifyBackup(args.dir);
      await report(session, { created_at, version, intact_files: Object.keys(files).length });
    },
  }),
];

async function apply(
  session: Session,
  { deploy, site }: Awaited<ReturnType<typeof open>>,
  renewed: readonly string[],
  yes: boolean,
): Promise<void> {
  const plan = await deploy.makePlan(site, renewed);
  const question = deploy.questionOf(plan);
  if (question !== undefined) await confirm(question, yes);
  const steps = await deploy.apply(site, plan);
  await report(session, { url: site.url, secrets: site.secrets.path('') });
  for (const step of steps) session.out.note(step);
  session.out.note(
    `Keep a copy of the secrets in a safe place. To use this installation: . ${site.dir}/cli.env`,
  );
}

async function open(
  session: Session,
  options: { file?: string | undefined; 'recovery-key'?: string | undefined },
  { createSecrets = false } = {},
) {
  const { signal, out } = session;
  // It brings the clients of all servers, which other commands do not need.
  const deploy = await import('@colonnade/deploy');
  const site = deploy.openInstallation(options.file ?? 'colonnade.yaml', {
    version: manifest.version,
    signal,
    say: out.note,
    recoveryKey: options['recovery-key'],
    operatorToken: (opened) => operatorTokenOf(session, opened),
    createSecrets,
  });
  if (createSecrets) warnOfTypos(site.description.settings, deploy.SETTING_NAMES, out.note);
  return { deploy, site };
}

/** The shell may still name the bootstrap token, from the `cli.env` of before its retirement. */
function operatorTokenOf({ env, chosen }: Session, { secrets }: Installation) {
  const isStale = env.COLONNADE_TOKEN_FILE === secrets.path('admin-token');
  return apiSettings({ ...env, ...(isStale && { COLONNADE_TOKEN_FILE: '' }) }, chosen);
}

async function report({ json, out }: Session, result: Record<string, string | number>): Promise<void> {
  if (json) await out.json(fromPlain(result));
  else await out.fields(Object.entries(result).map(([name, value]) => [name, String(value)]));
}

/** Other variables may be meant for hooks or for Node.js, so only a name close to a setting gets a warning. */
function warnOfTypos(
  settings: Record<string, Record<string, string>>,
  known: Record<string, readonly string[]>,
  say: (text: string) => void,
): void {
  const names = Object.values(known).flat();
  for (const name of Object.values(settings).flatMap(Object.keys)) {
    const meant = names.includes(name) ? undefined : closest(name, names);
    if (meant !== undefined) say(`warning: no service has the setting ${name}; did you mean ${meant}?`);
  }
}
