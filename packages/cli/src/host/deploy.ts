import { existsSync } from 'node:fs';
import { ColonnadeError, formatQuantity } from '@colonnade/contracts';
import { findClosestName } from '@colonnade/contracts/closest';
import { describeRemovedSetting } from '@colonnade/contracts/handover';
import type { DoctorFinding, Installation } from '@colonnade/deploy';
import { VERSION } from '@colonnade/service-kit/version';
import { fromPlain } from '@colonnade/value';
import { defineCommand } from '../command.ts';
import { EXIT, usageError } from '../errors.ts';
import { writeDeployedInstaller } from '../master-installer/from-deploy.ts';
import {
  describeInstaller,
  INSTALLER_OPTION,
  prepareInstallerFile,
} from '../master-installer/installer-file.ts';
import type { Session } from '../session.ts';
import { escapeLine, maskAgeKeys } from '../terminal/escape.ts';
import { parseOptionalSeconds } from '../terminal/option-values.ts';
import { confirm, confirmEffect, YES_OPTION } from '../terminal/prompt.ts';
import { describeRecord, printRecordDescription } from '../terminal/record-description.ts';
import { findHostConfigFile } from './host-defaults.ts';
import { resolveApiSettings, resolveProfileToSave, saveProfile } from './profiles.ts';
import { describeSignIn } from './sign-in-flows.ts';

const FILE_OPTION = {
  file: { value: 'FILE', help: 'file that describes the installation (default: colonnade.yaml)' },
} as const;
const RECOVERY_KEY_OPTION = {
  'recovery-key': { value: 'FILE', help: 'age private key, for "root_key" and for encrypted backups' },
} as const;
const PRODUCTION_OPTION = {
  production: { help: 'end a rehearsal, so that hooks, webhooks, notifications and sending backups start' },
} as const;
const BACKUP_ARGUMENT = {
  dir: { help: 'the folder of a backup, or the .tar.age file of an encrypted one' },
} as const;
const MANUAL_MASTER_NOTES = [
  'Copy the folder to /etc/salt/colonnade on the master, and configure Salt with its options.yaml (docs/salt/salt-master.md#configure-a-salt-master-by-hand).',
  'For a script that does all of this, add --installer FILE.',
];

export const DEPLOY_COMMANDS = [
  defineCommand({
    path: 'deploy apply',
    group: 'install or upgrade Colonnade on the hosts in colonnade.yaml',
    summary: 'install, reconfigure or upgrade Colonnade on the hosts in colonnade.yaml',
    details:
      'Connects over SSH, as root or with sudo. Unless you set "release" or "image", it installs the same version as this CLI. It also installs Node.js and nats-server on hosts that lack them, and prints the commands for any other missing program. The first run creates secrets and certificates in a "secrets" folder next to colonnade.yaml. Before an upgrade, it takes a backup into a new folder next to colonnade.yaml, and it refuses hosts that have a newer release. It restarts only what changed, one process at a time, and stops if one does not become ready. Cluster hosts that are down are skipped. If you add hosts to a single one, it asks, pauses the services, and moves their data to the cluster. It asks before it replaces a credential, drops a host or a bridge key that may be in use, moves an audit log, restarts a server while another is down, or gives Redis a certificate that a master cannot verify. It also asks if this folder is out of date. If the hosts have lost their data, it refuses even with --yes. It is always safe to run again. With --recovery-key, it protects the root key as configured in "root_key" and deletes the unprotected copies. With "backup", the first run needs it too, to prove that it decrypts the backups. Later runs need the recovery key only for a new host, TPM or HSM, or if no proven key is left in backup.to.',
    options: {
      ...FILE_OPTION,
      ...RECOVERY_KEY_OPTION,
      ...PRODUCTION_OPTION,
      'dry-run': { help: 'list what would change and the steps that an upgrade needs, and change nothing' },
      renew: {
        value: 'NAME',
        repeat: true,
        help: 'regenerate this file in "secrets" and copy it to the hosts; repeatable',
      },
      ...YES_OPTION,
    },
    examples: [
      ['deploy apply', 'use colonnade.yaml in the current folder'],
      ['deploy apply --dry-run', 'show what would change'],
    ],
    async run(session, { options }) {
      const deployment = await openForChange(session, options, { createSecrets: true });
      if (!options['dry-run']) return await applyDeployment(session, deployment, options.renew, options.yes);
      const { deploy, site } = deployment;
      const plan = await deploy.planDeployment(site, options.renew);
      const changes = await deploy.listDeploymentChanges(site, plan);
      for (const issuer of deploy.listNewIssuers(site, plan.installed))
        session.out.note(`the new issuer ${issuer} was not tried; apply tries it before restarting anything`);
      if (session.json) await session.out.json(fromPlain({ changes }));
      else await session.out.fields(changes.map(({ where, what, change }) => [`${where}: ${what}`, change]));
      for (const { when, text } of deploy.listUpgradeSteps(site, plan))
        session.out.note(`${when} the upgrade: ${text}`);
      session.out.note(`dry run: ${formatQuantity(changes.length, 'change')}; nothing was changed`);
    },
  }),
  defineCommand({
    path: 'deploy recover',
    summary: 'rebuild the operator’s folder from an encrypted backup, or from the hosts',
    details:
      'With encrypted backups and --recovery-key, takes the missing files from the encrypted copy of the folder, which is in the installation and in every encrypted backup. That changes nothing in the installation, so other operators can keep working. Without such a copy, it fetches each missing file back from the hosts, including the root key and the contents of "files" and "hooks.d". The hosts don\'t have the CA keys or the operator\'s own keys and passwords, so the command asks, regenerates those, and applies colonnade.yaml, which restarts the servers. Salt masters keep their credentials.',
    args: { backup: { help: 'the .tar.age file of an encrypted backup', optional: true } },
    options: { ...FILE_OPTION, ...RECOVERY_KEY_OPTION, ...YES_OPTION },
    examples: [
      ['deploy recover --yes', 'with only colonnade.yaml in this folder'],
      [
        'deploy recover monday.tar.age --recovery-key recovery.txt',
        'in an empty folder, for a second operator',
      ],
      ['deploy recover --recovery-key recovery.txt', 'get what another operator has added since'],
    ],
    async run(session, { args, options }) {
      if (args.backup !== undefined) await recoverFromBackup(session, options, args.backup);
      const open = args.backup === undefined ? openForChange : openDeployment;
      const deployment = await open(session, options, { createSecrets: true });
      if (args.backup !== undefined || (await deployment.deploy.recoverFromFolderCopy(deployment.site))) {
        const { deploy, site } = deployment;
        if (site.hosts.length > 0) deploy.writeCliAndPrometheusConfigs(site);
        return await printResult(session, 'Recovered the folder', { secrets: site.secrets.path('') });
      }
      const { recovered, lost, changed } = await deployment.deploy.recoverFilesFromHosts(deployment.site);
      session.out.note(`recovered ${formatQuantity(recovered.length, 'file')} from the hosts`);
      // `changed` lists the files that an interrupted run created locally but did not copy to the hosts.
      if (lost.length + changed.length === 0)
        return await printResult(session, 'The secrets folder is complete', {
          secrets: deployment.site.secrets.path(''),
        });
      if (lost.length > 0) session.out.note(`no host holds ${lost.join(', ')}`);
      await applyDeployment(session, deployment, lost, options.yes);
      session.out.note(
        'Other copies of "secrets" are now outdated, but they can still reveal secrets. See docs/operate/hosts.md#hand-over-an-installation.',
      );
    },
  }),
  defineCommand({
    path: 'deploy uninstall',
    summary: 'remove Colonnade from the hosts, and keep its data',
    details:
      'Asks first. It then stops everything, and removes the units, timers, accounts, code and credentials from every host in colonnade.yaml. The data stays, so "deploy apply" brings the installation back. It never deletes backups or this folder, refuses a host that belongs to another installation, and is safe to run again. For Kubernetes, it prints the kubectl commands instead.',
    options: {
      ...FILE_OPTION,
      'delete-data': { help: 'also delete the data, keys and audit log on the hosts, permanently' },
      ...YES_OPTION,
    },
    examples: [
      ['deploy uninstall', 'keep the data'],
      ['deploy uninstall --delete-data', 'leave only the backups'],
    ],
    async run(session, { options }) {
      const { deploy, site } = await openForChange(session, options);
      const notes = await deploy.uninstall(site, {
        deleteData: options['delete-data'],
        confirm: (effect) => confirmEffect(effect, options.yes),
      });
      await printResult(session, 'Colonnade is uninstalled', { hosts: site.hosts.join(', ') });
      for (const note of notes) session.out.note(note);
    },
  }),
  defineCommand({
    path: 'deploy files',
    summary: 'write the Kubernetes manifests or each host’s files, without installing anything',
    details:
      'The files contain secrets, so delete them after use. For Kubernetes, the subfolder "gitops" has none and can be committed. Without a "secrets" folder, this creates a new installation. Keep that folder, which you need for every change and for a restore.',
    args: { dir: { help: 'a new folder, or one that this command wrote' } },
    options: {
      ...FILE_OPTION,
      renew: { value: 'NAME', repeat: true, help: 'regenerate this file in "secrets"; repeatable' },
      ...RECOVERY_KEY_OPTION,
      ...PRODUCTION_OPTION,
      'delete-plain-key': {
        help: 'delete secrets/root-key once crypto-kms is running with the protected key',
      },
    },
    examples: [['deploy files out', 'then: kubectl apply -k out']],
    async run(session, { args, options }) {
      const { deploy, site } = await openForChange(session, options, { createSecrets: true });
      // This command never changes an installation, even if it fails. The copy is part of its output.
      deploy.stopWatchingFolder(site);
      const shouldDeletePlainKey = options['delete-plain-key'];
      if (shouldDeletePlainKey && site.config.root_key === undefined)
        throw new ColonnadeError(
          'misconfigured',
          '--delete-plain-key needs "root_key" in colonnade.yaml, because the plain file is the only copy',
        );
      const hasKeyToDelete = shouldDeletePlainKey && deploy.listLeftoverPlainKeys(site).length > 0;
      const deletionAdvice = hasKeyToDelete ? await deploy.checkPlainKeyDeletion(site) : [];
      await deploy.checkBootstrapTokenRetirement(site, options.renew);
      await deploy.requireRecoveryKeyProof(site);
      const clusterCopy = await deploy.checkClusterCopy(site);
      deploy.warnAboutRehearsal(site);
      const { kubernetes } = site.config;
      await printResult(session, kubernetes ? 'Wrote the manifests' : 'Wrote the files for the hosts', {
        folder: args.dir,
        files: deploy.writeDeploymentFiles(site, args.dir, options.renew),
      });
      for (const notice of deploy.deleteRetiredAdminToken(site)) session.out.note(notice);
      if (shouldDeletePlainKey && deploy.listLeftoverPlainKeys(site).length > 0) {
        deploy.deletePlainKeys(site);
        session.out.note('The plain root key has been deleted from "secrets".');
        for (const advice of deletionAdvice) session.out.note(advice);
      }
      await deploy.addFolderCopyToFiles(site, args.dir, clusterCopy);
      for (const advice of deploy.adviseOnSafeCopy(site)) session.out.note(advice);
      if (options.production) for (const step of deploy.adviseOnMovedMasters(site)) session.out.note(step);
      if (deploy.listLeftoverPlainKeys(site).length > 0)
        session.out.note(
          'The plain root key is still in "secrets". Once crypto-kms is running with these files, run this again with --delete-plain-key.',
        );
      const sensitiveOutput = kubernetes ? `"${args.dir}/secrets.yaml"` : `the folder "${args.dir}"`;
      session.out.note(
        `Delete ${sensitiveOutput} after use, because it contains secrets. Keep the "secrets" folder, which you need for a restore.`,
      );
    },
  }),
  defineCommand({
    path: 'deploy login',
    summary: 'sign in as an admin with the root key, once the bootstrap token is retired',
    details:
      'Works without an issuer or SSH, and changes nothing on the hosts. It decrypts the root key with --recovery-key, or else with "unwrap". The sign-in lasts an hour, is recorded in the audit log, and is saved in a profile, as with "login".',
    options: { ...FILE_OPTION, ...RECOVERY_KEY_OPTION },
    examples: [['deploy login --recovery-key recovery.txt', 'while the issuer is down']],
    async run(session, { options }) {
      const { deploy, site } = await openForChange(session, options);
      const { name, existingProfile } = resolveProfileToSave(session.env, session.selection);
      const signInResult = await deploy.signInWithRootKey(site);
      const url = deploy.getClientUrl(site);
      const matchingProfile = existingProfile?.url === url ? existingProfile : undefined;
      const ca_file = matchingProfile?.ca_file ?? site.secrets.path('ca.crt');
      const file = await saveProfile(session.env, name, {
        ...matchingProfile,
        url,
        token: signInResult.token,
        ca_file,
      });
      if (session.json) await session.out.json({ profile: name, url, file });
      else await session.out.line(escapeLine(describeSignIn(signInResult)));
    },
  }),
  defineCommand({
    path: 'deploy master',
    summary: 'register a Salt master, add its user to every Redis, and write its files',
    details:
      'If the master is already registered, this creates only the missing files, and its existing credentials stay valid. To revoke its Redis password, apply with --renew masters/ID/redis-password. A new master is sealed if secrets/bridge-key exists. A master that already has an options.yaml in "secrets" stays sealed or plain, as it was. With --installer, it also creates a token for inventories, and renews tokens that are near expiry.',
    args: { id: { help: 'logical master: A–Z a–z 0–9 . _ -' } },
    options: { ...FILE_OPTION, ...INSTALLER_OPTION },
    examples: [
      ['deploy master salt-east --installer join-east', 'then, on the master: sh join-east'],
      ['deploy master salt-east', 'writes secrets/masters/salt-east'],
    ],
    async run(session, { args: { id }, options }) {
      const { installer } = options;
      if (installer !== undefined) await prepareInstallerFile(installer, id);
      const { deploy, site } = await openForChange(session, options);
      const folder = await deploy.addMaster(site, id);
      if (installer !== undefined) await writeDeployedInstaller(session, site, id, installer);
      await printResult(session, `Wrote the files for master ${id}`, {
        folder,
        ...(installer && { installer }),
      });
      for (const note of installer === undefined ? MANUAL_MASTER_NOTES : describeInstaller(installer))
        session.out.note(note);
    },
  }),
  defineCommand({
    path: 'deploy provision',
    summary: 'set up the replica set, its users and the streams on running servers',
    details:
      '"deploy apply" and the provisioning pod in Kubernetes do this automatically, but without --shrink.',
    options: {
      ...FILE_OPTION,
      shrink: { help: 'allow shrinking streams and removing the audit webhook’s reader' },
    },
    examples: [['deploy provision', 'after installing the output of "deploy files" with your own tools']],
    async run(session, { options }) {
      // The services wait for the provisioning pod, so a setting that they ignore must not stop it.
      const open = session.env.KUBERNETES_SERVICE_HOST ? openDeployment : openForChange;
      const { deploy, site } = await open(session, options);
      await deploy.provision(site, options.shrink);
      await printResult(session, 'Provisioning is complete', { provisioned: site.url });
    },
  }),
  defineCommand({
    path: 'deploy notify',
    summary: 'check health once, and run the command in "notify" if there is news',
    details:
      'With "notify" in colonnade.yaml, a job on the hosts or in Kubernetes runs this every minute. It reports a problem once three checks have seen it, daily while it is urgent, and when it is fixed. The first run sends a message that says notifications are on. What has been reported is saved in $STATE_DIRECTORY, or else next to colonnade.yaml, with a copy in $RUNTIME_DIRECTORY. Exits with 6 if the message or the heartbeat could not be sent.',
    options: FILE_OPTION,
    examples: [['deploy notify', 'what the job runs']],
    async run(session, { options }) {
      const { deploy, site } = await openDeployment(session, options);
      const { STATE_DIRECTORY, RUNTIME_DIRECTORY } = session.env;
      const dirs = [STATE_DIRECTORY || site.dir, ...(RUNTIME_DIRECTORY ? [RUNTIME_DIRECTORY] : [])];
      const store = deploy.isInsideCluster(site)
        ? deploy.openConfigMapStateStore(site)
        : deploy.openFileStateStore(dirs);
      const message = await deploy.runWatcher(site, store);
      if (session.json) await session.out.json({ message: message ?? null });
      else if (message !== undefined) session.out.note(`sent: ${message.split('\n')[0]}`);
    },
  }),
  defineCommand({
    path: 'deploy repair',
    summary: 'restart NATS or the exchange on this host, if it is frozen or refuses writes',
    details:
      'A job on each host runs this every minute. It restarts a server only once its disk has room, at most three times an hour, and one member of a cluster at a time. It leaves a server alone while it is starting or stopped, and during a backup, restore or apply. "health" shows each restart for an hour.',
    options: FILE_OPTION,
    examples: [['deploy repair', 'what the job runs']],
    async run(session, { options }) {
      const { deploy, site } = await openDeployment(session, options);
      const restarts = await deploy.repairHost(site);
      if (session.json) await session.out.json(fromPlain({ restarts }));
    },
  }),
  defineCommand({
    path: 'doctor',
    summary: 'check what "deploy" installed, and go through the checklist for production',
    details:
      'Checks every process, quorums, the NATS version and storage, stream replicas, Redis users, unsealed masters, masters on an old or unknown bridge key, standby hook-runners and their hooks, clocks, disks, file permissions, certificates, tokens, the root key’s protector, and the age of the last backup and the last tested backup. The problems that "health" reports appear as warnings, but a master that has gone silent fails. Advice from the checklist goes to standard error, and does not affect the exit code. For Kubernetes, it runs in a temporary Job through the current kubectl context, unless this machine resolves the cluster’s names. On a host, root needs no colonnade.yaml, and gets the checks of that host. Changes nothing. Exits with 8 if a check fails.',
    options: {
      ...FILE_OPTION,
      timeout: { value: 'SPAN', help: 'how long to wait for a slow process (default: 15s)' },
    },
    examples: [['doctor', 'one line per check, with failures last']],
    async run(session, { options }) {
      const { deploy, site } = await openDeployment(session, { file: options.file ?? findHostConfigFile() });
      const { findings, advice, warnings } = await deploy.examineInstallation(
        site,
        Number(parseOptionalSeconds('timeout', options.timeout) ?? 15n) * 1000,
      );
      const failures = findings.filter(({ ok }) => !ok);
      const formatStatus = ({ ok, warning }: DoctorFinding) => (warning ? 'WARN ' : ok ? 'ok   ' : 'FAULT');
      const toRow = (finding: DoctorFinding) =>
        [`${formatStatus(finding)} ${finding.check}`, finding.detail] as const;
      const printAdvice = () => {
        for (const line of advice) session.out.note(line);
      };
      // Advice must not push failures off the screen.
      if (failures.length > 0) printAdvice();
      if (session.json) await session.out.json(fromPlain({ findings }));
      else
        await session.out.fields([...findings.filter(({ ok }) => ok), ...failures].map(toRow), {
          wraps: true,
        });
      if (failures.length === 0) printAdvice();
      for (const warning of warnings) session.out.note(`warning: ${warning}`);
      const checks = findings.filter(({ check }) => check !== 'health');
      session.out.note(`${failures.length} of ${checks.length} checks failed`);
      return failures.length === 0 ? EXIT.ok : EXIT.differs;
    },
  }),
  defineCommand({
    path: 'backup create',
    group: 'back up an installation, and test or restore a backup',
    summary: 'take a consistent backup of the estate, keys, streams, audit log and hooks',
    details:
      'Every service keeps working meanwhile. If the backup fails, "health" reports it, and you can use the same folder again. A cluster can be backed up with one host down. The backup does not contain the plain root key, so store the "secrets" folder separately. For Kubernetes, the command uses the current kubectl context.',
    args: { dir: { help: 'a new folder' } },
    options: {
      ...FILE_OPTION,
      data: { value: 'DIR', help: 'back up this data folder of a stopped "colonnade start" instead' },
    },
    examples: [
      ['backup create /mnt/backups/monday', 'store it away from the "secrets" folder'],
      ['backup create trial-backup --data .colonnade/data', 'to move a trial into production'],
    ],
    async run(session, { args, options }) {
      if (options.data !== undefined) {
        if (options.file !== undefined) throw usageError('use --data or --file, not both');
        return await backUpTrial(session, options.data, args.dir);
      }
      const { deploy, site } = await openDeployment(session, options);
      const { created_at } = await deploy.createBackup(site, args.dir);
      await printResult(session, 'Created the backup', { folder: args.dir, created_at });
    },
  }),
  defineCommand({
    path: 'backup run',
    summary: 'create, test, encrypt, send and prune a backup, as "backup" in colonnade.yaml says',
    details:
      'Every installation runs this on a schedule, except on hosts without systemd, where you have to schedule it. It checks the free space, and creates and drills a backup in TMPDIR. With "to", it encrypts the backup into one file, colonnade-TIME.tar.age, and otherwise keeps the folder colonnade-TIME. It then runs "send", and deletes its own older backups, except for the newest "keep". While sending fails, it keeps the sent backups and only the newest unsent one. A failure appears in "health" until a later run succeeds.',
    args: {
      dir: {
        help: 'where to keep the backups (default: ~/.local/state/colonnade/backups/HOST)',
        optional: true,
      },
    },
    options: { ...FILE_OPTION, ...RECOVERY_KEY_OPTION },
    examples: [
      ['backup run', 'use colonnade.yaml in the current folder'],
      ['backup run /mnt/backups', 'keep the files on another volume'],
    ],
    async run(session, { args, options }) {
      const { deploy, site } = await openDeployment(session, options);
      await printResult(
        session,
        'Created and tested the backup',
        await deploy.runBackupCycle(site, args.dir),
      );
    },
  }),
  defineCommand({
    path: 'backup drill',
    summary: 'test a backup by restoring it on this machine',
    details:
      'Restores into a temporary folder, counts rows and messages, decrypts every secret, verifies the audit logs, and signs in with a new admin token. No hooks run. Requires nats-server, on the PATH or in the runtime archive, and the root key in the "secrets" folder. A protected root key is decrypted with --recovery-key, or else with "unwrap". An encrypted backup needs only --recovery-key. Afterward, "doctor" shows the age of this backup. Exits with 7 if the backup is damaged, or 2 if its backup.json cannot be read.',
    args: BACKUP_ARGUMENT,
    options: { ...FILE_OPTION, ...RECOVERY_KEY_OPTION },
    examples: [
      ['backup drill /mnt/backups/monday', 'does not affect the running installation'],
      ['backup drill monday.tar.age --recovery-key recovery.txt', 'works in any folder'],
    ],
    async run(session, { args, options }) {
      const deploy = await import('@colonnade/deploy');
      const caller = buildCallerContext(session, options);
      const result = await deploy.withBackup(caller, args.dir, async ({ dir, folder }) =>
        folder
          ? await deploy.drillWithCopiedFolder(caller, getConfigFile(options), dir, folder)
          : await deploy.runRestoreDrill((await openDeployment(session, options)).site, dir),
      );
      await printResult(session, 'The backup passed the drill', result);
    },
  }),
  defineCommand({
    path: 'backup restore',
    summary: 'deploy colonnade.yaml with the data from a backup',
    details:
      'You can restore to one or more hosts, including new ones, or into a new Kubernetes namespace. An encrypted backup needs only --recovery-key, because it first restores colonnade.yaml, "secrets", "files" and "hooks.d", without overwriting any file. On other hosts, or in another namespace or cluster, the result is a rehearsal unless you add --production. For a backup that is a folder, all you need is the root key in the "secrets" folder, or a recovery key if you use "root_key". If the protector is gone, remove "root_key", and the command offers to store the key as a plain file. It regenerates the other files and lists what each master needs. If there is no "hooks.d" folder, it uses the one in the backup. Before changing anything, it says what it will undo, and checks the backup, key and hosts. After an interruption, run it again.',
    args: BACKUP_ARGUMENT,
    options: {
      ...FILE_OPTION,
      ...RECOVERY_KEY_OPTION,
      ...PRODUCTION_OPTION,
      rehearsal: {
        help: 'restore a copy that calls nothing outside itself, if nothing shows where production runs',
      },
      replace: { help: 'stop the services on the hosts, and move their data aside' },
      verify: { help: 'run "backup drill" first, and count the messages in each restored stream' },
      ...YES_OPTION,
    },
    examples: [
      ['backup restore /mnt/backups/monday', 'onto empty hosts'],
      ['backup restore monday.tar.age --recovery-key recovery.txt', 'in an empty folder'],
      ['backup restore /mnt/backups/monday --replace', 'roll an installation back to the backup'],
    ],
    async run(session, { args, options }) {
      const deploy = await import('@colonnade/deploy');
      const result = await deploy.withBackup(
        buildCallerContext(session, options),
        args.dir,
        async ({ dir, folder }) => {
          const target = { configFile: getConfigFile(options), print: session.out.note };
          if (folder) deploy.writeMissingFiles(target, folder, { keepsHooks: true });
          const { site } = await openDeployment(session, options, { createSecrets: true });
          // With a plain root key, and "backup" removed, the recovery key was only for the file.
          if (folder && !site.config.root_key && !site.config.backup?.to && !site.secrets.has('root-key.age'))
            site.recoveryKey = undefined;
          await deploy.announceRestore(site, dir, options);
          if (options.replace && site.hosts.length > 0)
            await confirm(`replace all data on ${site.hosts.join(', ')}`, options.yes);
          const restored = await deploy.restoreBackup(site, dir, {
            ...options,
            confirm: (effect) => confirmEffect(effect, options.yes),
          });
          // Repeat it, because a recovery that lacked --production isn't finished.
          deploy.warnAboutRehearsal(site);
          return { url: deploy.getClientUrl(site), ...restored };
        },
      );
      await printResult(session, 'Restored the backup', result);
    },
  }),
  defineCommand({
    path: 'backup verify',
    summary: 'check every file in a backup against its checksum',
    args: BACKUP_ARGUMENT,
    options: RECOVERY_KEY_OPTION,
    examples: [
      ['backup verify /mnt/backups/monday', 'works without hosts or secrets'],
      ['backup verify monday.tar.age --recovery-key recovery.txt', 'an encrypted backup'],
    ],
    async run(session, { args, options }) {
      const { verifyBackupChecksums, withBackup } = await import('@colonnade/deploy');
      const { created_at, version, files } = await withBackup(
        buildCallerContext(session, options),
        args.dir,
        ({ dir }) => verifyBackupChecksums(dir),
      );
      await printResult(session, 'The backup is intact', {
        created_at,
        version,
        intact_files: Object.keys(files).length,
      });
    },
  }),
];

async function backUpTrial(session: Session, dataDir: string, folder: string): Promise<void> {
  const { signal, out } = session;
  const deploy = await import('@colonnade/deploy');
  const manifest = await deploy.createTrialBackup(
    { version: VERSION, signal, print: out.note },
    dataDir,
    folder,
  );
  await printResult(session, 'Created the backup', { folder, created_at: manifest.created_at });
  out.note(`The backup has no root key, and can't be restored without it. See ${deploy.TRIAL_PAGE}.`);
  out.note(deploy.adviseOnTrialRootKey(manifest));
}

async function applyDeployment(
  session: Session,
  { deploy, site }: Awaited<ReturnType<typeof openDeployment>>,
  filesToRenew: readonly string[],
  yes: boolean,
): Promise<void> {
  const plan = await deploy.planDeployment(site, filesToRenew);
  const effects = deploy.buildConfirmationPrompt(plan);
  if (effects !== undefined) await confirmEffect(`this would ${effects}`, yes);
  const steps = await deploy.applyPlan(site, plan);
  await printResult(session, 'Colonnade is deployed', {
    url: deploy.getReachableApiUrl(site),
    secrets: site.secrets.path(''),
  });
  for (const step of steps) session.out.note(step);
  if (site.isProduction) for (const step of deploy.adviseOnMovedMasters(site)) session.out.note(step);
  for (const { when, text } of deploy.listUpgradeSteps(site, plan))
    if (when === 'After') session.out.note(text);
  session.out.note(
    `Keep a copy of the secrets in a safe place. To use this installation: . ${site.dir}/cli.env`,
  );
}

type DeploymentOptions = {
  file?: string | undefined;
  'recovery-key'?: string | undefined;
  production?: boolean;
  'dry-run'?: boolean;
};

const getConfigFile = (options: DeploymentOptions): string => options.file ?? 'colonnade.yaml';

async function recoverFromBackup(session: Session, options: DeploymentOptions, file: string): Promise<void> {
  const deploy = await import('@colonnade/deploy');
  const folder = await deploy.withBackup(
    buildCallerContext(session, options),
    file,
    async (backup) => backup.folder,
  );
  if (folder === undefined)
    throw new ColonnadeError(
      'misconfigured',
      `cannot get the operator's folder from ${file}: name the file of an encrypted backup, and add --recovery-key FILE`,
    );
  deploy.writeMissingFiles({ configFile: getConfigFile(options), print: session.out.note }, folder, {
    keepsHooks: false,
  });
}

/** Refuses the key itself at once, because later messages name the file, and some of them reach `health`. */
function getRecoveryKeyFile({ 'recovery-key': file }: DeploymentOptions): string | undefined {
  if (file === undefined || existsSync(file)) return file;
  if (maskAgeKeys(file) !== file || file.includes('PRIVATE KEY-----'))
    throw usageError(
      "--recovery-key takes a file, not the key itself: give the name of the file that holds it. If you typed the key, remove it from your shell's history",
    );
  return file;
}

const buildCallerContext = (session: Session, options: DeploymentOptions) => ({
  version: VERSION,
  signal: session.signal,
  print: session.out.note,
  recoveryKey: getRecoveryKeyFile(options),
  isProduction: options.production,
  operatorToken: (site: Installation) => resolveOperatorToken(session, site),
});

/** If the command changes the operator's folder, its encrypted copy is updated when the command ends. */
async function openDeployment(session: Session, options: DeploymentOptions, { createSecrets = false } = {}) {
  const { out } = session;
  // Import lazily, because this package loads every server's client library, which other commands don't need.
  const deploy = await import('@colonnade/deploy');
  const site = deploy.openInstallation(getConfigFile(options), {
    ...buildCallerContext(session, options),
    createSecrets,
  });
  if ((createSecrets || site.recoveryKey !== undefined) && !options['dry-run']) {
    deploy.keepOperatorFilesOutOfGit(site);
    // A folder that was empty may have credentials by then.
    session.finalizers.push(async () => deploy.keepOperatorFilesOutOfGit(site));
  }
  session.finalizers.push(deploy.watchFolder(site));
  const { 'tls-rotator': _notDeployed, ...knownSettings } = deploy.SETTING_NAMES;
  if (createSecrets) warnAboutTypos(site.config.settings, knownSettings, out.note);
  const removedSetting = describeRemovedSetting(...Object.values(site.config.settings));
  if (removedSetting !== undefined) out.note(`warning: ${removedSetting}`);
  return { deploy, site };
}

/** Refuses a setting that is gone. Backups, restores and monitoring only warn, because they must keep working. */
const openForChange: typeof openDeployment = async (session, options, flags) => {
  const { openInstallation } = await import('@colonnade/deploy');
  const caller = { ...buildCallerContext(session, options), createSecrets: false };
  const { settings } = openInstallation(getConfigFile(options), caller).config;
  const removedSetting = describeRemovedSetting(...Object.values(settings));
  if (removedSetting !== undefined) throw new ColonnadeError('misconfigured', removedSetting);
  return await openDeployment(session, options, flags);
};

/**
 * Returns the operator's token. Ignores the retired bootstrap token, which an old `cli.env` may have left in the
 * environment.
 */
function resolveOperatorToken({ env, selection }: Session, { secrets }: Installation) {
  const isStale = env.COLONNADE_TOKEN_FILE === secrets.path('admin-token');
  return resolveApiSettings({ ...env, ...(isStale && { COLONNADE_TOKEN_FILE: '' }) }, selection);
}

async function printResult(
  { json, out, isHumanReadable }: Session,
  sentence: string,
  result: Record<string, string | number>,
): Promise<void> {
  const fields = Object.entries(result).map(([name, value]) => [name, String(value)] as const);
  if (json) await out.json(fromPlain(result));
  else if (isHumanReadable)
    await printRecordDescription(out, {
      sentences: [sentence],
      ...describeRecord(Object.fromEntries(fields)),
    });
  else await out.fields(fields);
}

/** Warns only about names that resemble a setting, because other variables may be meant for hooks or Node.js. */
function warnAboutTypos(
  settings: Record<string, Record<string, string>>,
  knownSettings: Record<string, readonly string[]>,
  note: (text: string) => void,
): void {
  const names = Object.values(knownSettings).flat();
  for (const name of Object.values(settings).flatMap(Object.keys)) {
    const suggestion = names.includes(name) ? undefined : findClosestName(name, names);
    if (suggestion !== undefined)
      note(`warning: no service has the setting ${name}; did you mean ${suggestion}?`);
  }
}
