// Tests the folder that `deploy files` writes for Kubernetes, and runs the script that starts each pod.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import dns from 'node:dns';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { shellQuote } from '@colonnade/contracts/shell-quote';
import { getProgramPath, PACKAGE_ROOT } from '@colonnade/service-kit/programs';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { runShellIn } from '@colonnade/test-support/protectors';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { parse, parseAllDocuments } from 'yaml';
import { writeBackup } from '../src/backup/create.ts';
import { openKubernetesBackupSource, restoreInCluster } from '../src/backup/kubernetes.ts';
import { ESTATE_FILE } from '../src/backup/manifest.ts';
import { runDoctor } from '../src/doctor.ts';
import { openInstallation } from '../src/installation.ts';
import { addMaster } from '../src/masters.ts';
import { checkPlainKeyDeletion } from '../src/root-key/advice.ts';
import { warnAboutUnusedKeysIfAccepted } from '../src/root-key/unused-secrets.ts';
import { writePrivateFile } from '../src/secrets.ts';
import { computeDigest } from '../src/text.ts';
import { writeDeploymentFiles } from '../src/write-files.ts';

const SMALL = { kubernetes: 'c', image: 'i:1', url: 'https://c.example', size: 'small' };
const ROTATE = 'cd secrets; mv root-key old-root-key; openssl rand -base64 32 >root-key';

type Folder = Awaited<ReturnType<typeof createFolder>>;

async function createFolder(t: TestContext) {
  const dir = await tempDir('layout');
  t.after(() => dir[Symbol.asyncDispose]());
  const getPath = (name: string) => path.join(dir.path, name);
  const read = (name: string) => readFileSync(getPath(name), 'utf8');
  const readManifests = (name: string) =>
    parseAllDocuments(read(`out/${name}`)).map((document) => document.toJS());
  const open = (messages: string[] = [], createSecrets = true) =>
    openInstallation(getPath('colonnade.yaml'), {
      version: '1',
      signal: t.signal,
      print: (text) => messages.push(text),
      createSecrets,
    });
  /** @returns the command's messages */
  const render = (changes: object = {}) => {
    const messages: string[] = [];
    writePrivateFile(getPath('colonnade.yaml'), JSON.stringify({ ...SMALL, ...changes }));
    writeDeploymentFiles(open(messages), getPath('out'));
    return messages.join('\n');
  };
  const findSecret = (part: string) =>
    readManifests('secrets.yaml').find(({ metadata }) => metadata.name.startsWith(part));
  const findPodTemplate = (part: string) =>
    readManifests(`${part}.yaml`).find(({ spec }) => spec?.template).spec.template;
  const sh = (script: string) => runShellIn(dir.path, script);
  return {
    getPath,
    read,
    readManifests,
    open,
    render,
    findSecret,
    findPodTemplate,
    sh,
    firstMessages: render(),
  };
}

/** Replaces a program with the branches of a shell `case` on its arguments. */
function fakeProgram(t: TestContext, { getPath }: Folder, name: string, branches: string): void {
  writePrivateFile(
    getPath(`bin/${name}`),
    `#!/bin/sh\ncd '${getPath('')}'\ncase "$*" in\n${branches}\nesac\n`,
    0o700,
  );
  const { PATH } = process.env;
  process.env.PATH = `${getPath('bin')}:${PATH}`;
  t.after(() => {
    process.env.PATH = PATH;
  });
}

/** Runs a pod's script with its mounts below `home`, and with a program that only says that it has started. */
function createPod(t: TestContext, home: Folder, part: string, program = 'echo started; exec sleep 600') {
  const mount = (source: Folder) => {
    const data = { ...source.findSecret(part).data, '0.start': btoa(program) };
    for (const [key, text] of Object.entries(data))
      writePrivateFile(home.getPath(`pod/secret/${key}`), atob(String(text)));
  };
  const start = async (source: Folder) => {
    const { metadata, spec } = source.findPodTemplate(part);
    await home.sh(`mkdir -p pod/etc/colonnade/${part} pod/var/lib/colonnade`);
    const script = spec.containers[0].command[2]
      // The kubelet does this too.
      .replaceAll('$$', '$')
      .replaceAll(/\/(?:secret|etc\/colonnade|var\/lib\/colonnade)\//gu, `${home.getPath('pod')}$&`)
      .replaceAll(/sleep \d/gu, 'echo asleep; sleep 0.1');
    const env = {
      PATH: process.env.PATH,
      POD_NAME: `${part}-0`,
      FILES_DIGEST: metadata.annotations['colonnade/files'],
    };
    // There is no provisioning pod to ask here.
    const child = spawn('sh', ['-ec', `exec 2>&1; node() { :; }; ${script}`], { env });
    t.after(() => child.kill());
    let log = '';
    child.stdout.on('data', (text) => {
      log += text;
    });
    const exited = once(child, 'exit');
    await waitFor('output', () => log !== '');
    return { exited, log: () => log, started: () => waitFor('the program', () => log.includes('started')) };
  };
  const restart = (source: Folder) => {
    mount(source);
    return start(source);
  };
  return { mount, start, restart };
}

describe('the files for Kubernetes', { skip: skipWithoutPrograms('openssl', 'git') }, () => {
  test('announce a new installation, and can neither overwrite nor prune another root key', async (t) => {
    const { firstMessages, render, read, findSecret, readManifests, sh } = await createFolder(t);
    assert.match(firstMessages, /new installation/u);
    assert.equal(render(), '');
    const name = `crypto-kms-${computeDigest(read('secrets/root-key').trim())}`;
    assert.equal(findSecret('crypto-kms').metadata.name, name);
    for (const { metadata } of [findSecret(name), ...readManifests('namespace.yaml')])
      assert.deepEqual(Object.values(metadata.annotations), ['Prune=false,Delete=false', 'disabled']);
    await sh(ROTATE);
    assert.match(render(), new RegExp(`delete secret --ignore-not-found crypto-kms ${name}$`, 'u'));
    assert.equal(findSecret(name), undefined);
  });

  test('announce a new installation until a run succeeds', async (t) => {
    const { render, sh } = await createFolder(t);
    await sh('rm -r secrets out');
    assert.throws(() => render({ pods: { limits: { memory: '64Mi' } } }), /Raise the limit/u);
    assert.match(render(), /^Creating a new installation.*$/u);
    assert.equal(render(), '');
  });

  test('never replace those of another root key, except after a rotation', async (t) => {
    const { render, sh, open, read, getPath } = await createFolder(t);
    await sh(`${ROTATE}; rm .root-key-ids`);
    assert.doesNotMatch(render(), /another root key/u);
    await sh(`${ROTATE}; rm old-root-key`);
    assert.equal(render(), '');
    await sh('rm -r secrets out/*.yaml');
    writeDeploymentFiles(open(), getPath('out2'));
    const before = read('out/gitops/crypto-kms.yaml');
    assert.throws(render, /gitops was written with another root key.*name a new folder/u);
    assert.equal(read('out/gitops/crypto-kms.yaml'), before);
    await sh('rm -r out/gitops');
    render();
    assert.notEqual(read('out/gitops/crypto-kms.yaml'), before);
  });

  test('ask for the secrets folder in a fresh clone, and never for hosts', async (t) => {
    const { render, sh, open, getPath } = await createFolder(t);
    await sh('rm secrets/root-key');
    assert.throws(render, /root-key is missing.*Restore the file/u);
    await sh('rm -r secrets');
    await assert.rejects(addMaster(open([], false), 'x'), /restore the folder(?!.*deploy recover)/u);
    const root_key = { recovery: [`age1${'q'.repeat(58)}`], wrap: 'false', unwrap: 'false' };
    assert.throws(() => render({ root_key }), /the folder .*secrets is missing.*Restore the folder/u);
    assert.throws(() => writeDeploymentFiles(open(), getPath('out2')), /is missing(?!.*deploy recover)/u);
  });

  test('take only the labels that Kubernetes accepts', async (t) => {
    const { render } = await createFolder(t);
    for (const field of ['labels', 'node_selector']) {
      for (const team of ['platform team', '-a', 'a'.repeat(64)])
        assert.throws(() => render({ pods: { [field]: { team } } }), /pods\.\w+\.team: must be/u);
      for (const key of ['my team', 'Example.com/a', 'a/b/c'])
        assert.throws(() => render({ pods: { [field]: { [key]: 'a' } } }), /not a valid label name/u);
    }
    render({ pods: { labels: { 'example.com/My_team': 'A.b-c', empty: '', long: 'a'.repeat(63) } } });
  });

  test('let git commit a kustomization that shows changed settings, but no secrets', async (t) => {
    const { render, sh, read, getPath, readManifests } = await createFolder(t);
    const settings = (LOG_LEVEL: string, PIN: string) => ({
      all: { LOG_LEVEL, PIN, KEY_BYTES: `x${PIN}`, KEY_FILE: `/x\n${PIN}` },
    });
    render({ settings: settings('info', '90817263'), exchange: true });
    await sh('git init -q; git add out secrets');
    assert.equal(await sh('git ls-files | grep -v ^out/gitops/'), 'out/.gitignore');
    await sh('! git grep -E "90817263|^kind: (Secret|Job)$"');
    render({ settings: settings('debug', '18273645') });
    assert.match(await sh('git diff'), /^\+ +LOG_LEVEL: debug\n\+ +PIN: hidden \w+$/mu);
    assert.equal(existsSync(getPath('out/gitops/exchange.yaml')), false);
    const alerts = parse(readFileSync(path.join(PACKAGE_ROOT, 'infra/monitoring/alerts.yaml'), 'utf8'));
    assert.deepEqual(readManifests('gitops/monitoring/alerts.yaml')[0].spec, alerts);
    assert.doesNotMatch(read('out/kustomization.yaml'), /monitoring|provision/u);
    assert.match(read('out/kustomization.yaml'), /operator/u);
  });

  test('provision again on going back, and keep one Job for the upgrade script', async (t) => {
    const { render, findPodTemplate, readManifests } = await createFolder(t);
    const before = findPodTemplate('gitops/provision');
    render({ instances: { 'pillar-merger': 3 } });
    assert.notDeepEqual(findPodTemplate('gitops/provision'), before);
    const kinds = readManifests('operator.yaml').map(({ kind }) => kind);
    assert.deepEqual(
      kinds.filter((kind) => /^(?:Job|Deployment)$/u.test(kind)),
      ['Deployment', 'Job'],
    );
  });

  test('keep another installation away from a volume', async (t) => {
    const right = await createFolder(t);
    const wrong = await createFolder(t);
    const pod = createPod(t, right, 'mongodb');
    await pod.restart(right);
    pod.mount(wrong);
    const waiting = await pod.start(right);
    await waitFor('a pause or the program', () => /asleep|started/u.test(waiting.log()));
    assert.match(waiting.log(), /another installation.*\nasleep/u);
    pod.mount(right);
    await waiting.started();
  });

  test('still own a volume after every key has been replaced', async (t) => {
    const folder = await createFolder(t);
    const pod = createPod(t, folder, 'mongodb');
    await pod.restart(folder);
    await folder.sh(`${ROTATE}; rm old-root-key operator.nk .used`);
    folder.render();
    assert.match((await pod.restart(folder)).log(), /^started/u);
  });

  test('restart a process whose Secret arrives after it has started', async (t) => {
    const folder = await createFolder(t);
    // Like process 1 before it has a handler, this program misses the first signal.
    const program = "trap 'trap - TERM' TERM; echo started; for _ in $(seq 60); do sleep 1; done";
    const pod = createPod(t, folder, 'pillar-api', program);
    pod.mount(folder);
    folder.render({ settings: { all: { LOG_LEVEL: 'debug' } } });
    const early = await pod.start(folder);
    await early.started();
    pod.mount(folder);
    assert.match(early.log(), /will restart/u);
    assert.deepEqual(await early.exited, [null, 'SIGTERM']);
  });

  test("provision with the image's program, and let the Job wait for it", async (t) => {
    const folder = await createFolder(t);
    fakeProgram(t, folder, 'node', '*) echo "$*" ;;');
    const run = ({ containers }: { containers: [{ command: string[] }] }) =>
      folder.sh(containers[0].command.map(shellQuote).join(' '));
    assert.equal(await run(folder.findPodTemplate('gitops/provision').spec), 'lib/in-pod.cjs provision');
    const job = folder.readManifests('operator.yaml').at(-1).spec.template.spec;
    assert.match(await run(job), /fetch.*deploy provision/su);
  });

  test("pass the check with which the previous release's manifests start the provisioning program", async (t) => {
    const { sh } = await createFolder(t);
    assert.equal(
      await sh(`'${process.execPath}' '${getProgramPath('in-pod')}' can-provision && echo yes`),
      'yes',
    );
  });

  test('own a restored volume', async (t) => {
    const folder = await createFolder(t);
    fakeProgram(
      t,
      folder,
      'kubectl',
      `*--output=json) echo '{"spec":{},"status":{"readyReplicas":9}}' ;;
*/var/lib/*) shift $(($# - 1)); sh -ec "$(echo "$1" | sed 's|/var/lib/|pod&|g')" ;;
*) cat >/dev/null ;;`,
    );
    await folder.sh(`touch ${ESTATE_FILE}; tar -czf audit-sink.tar.gz ${ESTATE_FILE}`);
    const manifest = { created_at: '', streams: [], files: { 'audit-sink.tar.gz': '' } };
    await restoreInCluster(folder.open(), folder.getPath(''), manifest as never, false);
    assert.match((await createPod(t, folder, 'audit-sink').restart(folder)).log(), /^started/u);
  });

  test('get no advice to delete the real root key while the servers refuse them', async (t) => {
    const folder = await createFolder(t);
    writePrivateFile(folder.getPath('secret.json'), JSON.stringify(folder.findSecret('crypto-kms')));
    fakeProgram(
      t,
      folder,
      'kubectl',
      `*'get secrets'*) echo secret/crypto-kms ;;
*'get secret '*) cat secret.json ;;
*' check') [ -e accepted ] ;;`,
    );
    const messages: string[] = [];
    await using source = await openKubernetesBackupSource(folder.open(messages));
    await assert.rejects(source.check());
    assert.equal(messages.join(), '');
    await folder.sh('touch accepted');
    await source.check();
    assert.match(messages.join(), /delete secret crypto-kms$/u);
  });

  test('close the state that fsGroup has opened', async (t) => {
    const folder = await createFolder(t);
    const state = 'pod/var/lib/colonnade/crypto-kms';
    await folder.sh(`mkdir -p ${state}; touch ${state}/key; chmod -R g+rwX ${state}`);
    await createPod(t, folder, 'crypto-kms').restart(folder);
    assert.equal(await folder.sh(`find ${state} -perm /077`), '');
  });
});

describe('commands that ask the cluster', { skip: skipWithoutPrograms('openssl') }, () => {
  test('a backup passes on a warning of lost data before it copies anything', async (t) => {
    const folder = await createFolder(t);
    writePrivateFile(folder.getPath('secret.json'), JSON.stringify(folder.findSecret('crypto-kms')));
    fakeProgram(
      t,
      folder,
      'kubectl',
      `*'get secret '*) cat secret.json ;;
*'in-pod.cjs check'*) cat warnings ;;
*save-live*) echo 'began to copy' >&2; exit 1 ;;`,
    );
    const backUp = (warnings: string) => {
      writePrivateFile(folder.getPath('warnings'), warnings);
      return writeBackup(folder.open(), folder.getPath('backup'), (lines) =>
        Promise.reject(new Error(`lost data: ${lines.join(', ')}`)),
      );
    };
    await assert.rejects(backUp('the store\nthe keyring'), /lost data: the store, the keyring$/u);
    await assert.rejects(backUp(''), /began to copy/u);
  });

  test("a restore sends the streams' tails", async (t) => {
    const folder = await createFolder(t);
    fakeProgram(
      t,
      folder,
      'kubectl',
      `*' lib/in-pod.cjs load '*) tar -tzf - >sent ;;
*--output=json) echo '{"spec":{},"status":{"readyReplicas":9}}' ;;
*) cat >/dev/null ;;`,
    );
    const files = [ESTATE_FILE, 'INBOX_shop.json', 'INBOX_shop.snapshot', 'INBOX_shop.tail'];
    for (const file of files) writePrivateFile(folder.getPath(file), 'data');
    const manifest = { created_at: '', streams: ['INBOX_shop'], files: {} };
    await restoreInCluster(folder.open(), folder.getPath(''), manifest as never, false);
    assert.deepEqual(folder.read('sent').trim().split('\n'), files);
  });

  test('a repeated restore moves the partial data aside, and deletes only pending claims', async (t) => {
    const folder = await createFolder(t);
    fakeProgram(
      t,
      folder,
      'kubectl',
      `*'get persistentvolumeclaims'*) cat claims ;;
*'get secret '*) base64 mark ;;
*'patch '*'"restore"'*) echo "$*" | cut -d '"' -f 6 | tr -d '\\n' >mark ;;
*'get '*--output=name) echo "$*" | grep -oFf services || true ;;
*'delete pvc'*) echo "$*" >>deleted ;;
*'get pvc/state-redis-0 '*) echo Pending ;;
*'get pvc/'*) echo Bound ;;
*/var/lib/*) shift $(($# - 1)); sh -ec "$(echo "$1" | sed 's|/var/lib/colonnade|volume|g')" ;;
*' load '*) cat >/dev/null; [ -e works ] ;;
*--output=json) echo '{"spec":{},"status":{"readyReplicas":9}}' ;;
*) cat >/dev/null ;;`,
    );
    const manifest = { created_at: '', streams: [], files: {} };
    const restore = () => restoreInCluster(folder.open(), folder.getPath(''), manifest as never, false);
    await folder.sh(`touch ${ESTATE_FILE} claims mark services deleted`);
    await assert.rejects(restore(), /pod backup/u);
    await folder.sh(`echo pvc/state-nats-0 pvc/state-redis-0 pvc/theirs >claims
mkdir -p volume/nats; touch works volume/nats/data volume/.owner`);
    for (const trace of ['deployments/pillar-api', 'secrets/pillar-api']) {
      await folder.sh(`echo ${trace} >services`);
      await assert.rejects(restore(), /may have new data/u);
    }
    await folder.sh(': >services');
    await restore();
    assert.deepEqual(folder.read('deleted').match(/pvc\S+/gu), ['pvc/state-redis-0']);
    await folder.sh('cd volume && ls replaced-*/nats/data replaced-*/.owner && mkdir nats');
    // The data is complete, so this run must neither load nor move it.
    await folder.sh('rm works; : >deleted');
    await restore();
    await folder.sh(': >mark');
    await assert.rejects(restore(), /has volumes already/u);
    await folder.sh('printf loading >mark; echo pvc/state-crypto-kms-0 >>claims');
    await assert.rejects(restore(), /may have new data/u);
    assert.equal(folder.read('deleted'), '');
    assert.ok(existsSync(folder.getPath('volume/nats')));
  });

  test('--delete-plain-key is refused while crypto-kms runs without the protected key', async (t) => {
    const folder = await createFolder(t);
    fakeProgram(t, folder, 'kubectl', `*'get secret '*) cat secret ;;\n*) cat workload ;;`);
    assert.match(String(await checkPlainKeyDeletion(folder.open())), /could not check.*age -d/u);
    const workload = folder.readManifests('crypto-kms.yaml').find(({ kind }) => kind === 'StatefulSet');
    const advise = async (data: object, readyReplicas = 1) => {
      const status = { updatedReplicas: 1, readyReplicas };
      writePrivateFile(folder.getPath('workload'), JSON.stringify({ ...workload, status }));
      writePrivateFile(folder.getPath('secret'), JSON.stringify({ data }));
      return String(await checkPlainKeyDeletion(folder.open()));
    };
    const plainData = folder.findSecret('crypto-kms').data;
    const protectedData = { ...plainData, '0.root-key.id': '' };
    await assert.rejects(advise(plainData), /not running with the protected key/u);
    await assert.rejects(advise(protectedData, 0), { code: 'conflict' });
    await assert.rejects(advise({ ...protectedData, digest: btoa('newer') }), { code: 'conflict' });
    assert.equal(await advise(protectedData), '');
  });
});

describe('doctor in Kubernetes', { skip: skipWithoutPrograms('openssl') }, () => {
  test('names a leftover Secret on standard error, once crypto-kms runs with this root key', async (t) => {
    const folder = await createFolder(t);
    fakeProgram(t, folder, 'kubectl', `*'get secrets'*) cat names ;;\n*'get statefulset'*) cat workload ;;`);
    // Operators run doctor outside the cluster, where its DNS names don't resolve.
    t.mock.method(dns, 'lookup', (_name: string, _options: object, done: (error: Error) => void) =>
      setImmediate(done, new Error('unknown name')),
    );
    const active = `secret/${folder.findSecret('crypto-kms').metadata.name}`;
    const workload = folder.readManifests('crypto-kms.yaml').find(({ kind }) => kind === 'StatefulSet');
    const messages: string[] = [];
    const prepare = (names: string, readyReplicas = 1) => {
      const status = { updatedReplicas: 1, readyReplicas };
      writePrivateFile(folder.getPath('names'), names);
      writePrivateFile(folder.getPath('workload'), JSON.stringify({ ...workload, status }));
      return { ...folder.open(messages, false), timeoutMs: 15_000 };
    };
    const both = `secret/crypto-kms\n${active}`;
    assert.doesNotMatch(JSON.stringify(await runDoctor(prepare(both), 8000)), /root key/u);
    assert.match(String(messages.pop()), /kubectl -n c delete secret crypto-kms$/u);
    await warnAboutUnusedKeysIfAccepted(prepare(active));
    assert.equal(messages.join(), '', 'the Secret is gone');
    await warnAboutUnusedKeysIfAccepted(prepare(both, 0));
    assert.equal(messages.join(), '', 'the pods refuse these files');
    const restrictedSite = prepare(both);
    await folder.sh('rm names');
    await warnAboutUnusedKeysIfAccepted(restrictedSite);
    assert.equal(messages.join(), '', 'the user cannot list Secrets');
    await folder.sh(ROTATE);
    await warnAboutUnusedKeysIfAccepted(prepare(both));
    assert.equal(messages.join(), '', 'the cluster has another key');
  });
});
