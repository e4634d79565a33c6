// A stand-in for the kubelet that runs only static pods: `node kubelet.ts MANIFESTS STATE_FOLDER`.
import { type ChildProcess, spawn } from 'node:child_process';
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  watch,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { nextBackOffMs, parseStaticPod, SCAN_MS, type StaticPod, WantedPods } from './static-pods.ts';

type Running = { pid: number; started: string; uid: string; graceMs: number; stopping: boolean };

const [manifests = '', state = ''] = process.argv.slice(2);
const TICK_MS = 250;
const stateFile = path.join(state, 'running.json');

/** Containers outlive the kubelet, so take over those that an earlier one started. */
const running = new Map<string, Running>(readState());
const wanted = new WantedPods();
/** The latest crash of each pod, by UID. It outlasts the manifest, but not the kubelet. */
const crashes = new Map<string, { atMs: number; waitMs: number }>();
let scannedAtMs = Number.NEGATIVE_INFINITY;

/** Converts the time since `atMs` to the time that a real kubelet would have waited. */
function since(atMs: number): number {
  return (performance.now() - atMs) * Number(readFileSync(path.join(state, 'speed'), 'utf8'));
}

function readState(): [string, Running][] {
  try {
    return JSON.parse(readFileSync(stateFile, 'utf8')) as [string, Running][];
  } catch {
    return [];
  }
}

/** Any file whose name does not start with a dot is a manifest, whatever its extension. */
function readManifest(file: string): StaticPod | undefined {
  if (file.startsWith('.')) return undefined;
  try {
    return parseStaticPod(file, readFileSync(path.join(manifests, file), 'utf8'));
  } catch (error) {
    console.error(`${file}: ${String(error)}`);
    return undefined;
  }
}

function noticeChange(file: string): void {
  if (!existsSync(path.join(manifests, file))) wanted.removed(file);
  else {
    const found = readManifest(file);
    if (found !== undefined) wanted.written(found);
  }
}

function scanIfDue(): void {
  if (since(scannedAtMs) < SCAN_MS) return;
  scannedAtMs = performance.now();
  wanted.scanned(readdirSync(manifests).flatMap((file) => readManifest(file) ?? []));
}

function backOff(name: string, uid: string): void {
  const last = crashes.get(uid);
  const waitMs = nextBackOffMs(last && { waitMs: last.waitMs, agoMs: since(last.atMs) });
  crashes.set(uid, { atMs: performance.now(), waitMs });
  console.error(`${name}: back-off ${waitMs / 1000}s`);
}

function isBackingOff(uid: string): boolean {
  const last = crashes.get(uid);
  return last !== undefined && since(last.atMs) < last.waitMs;
}

/** Returns a process's start time, because its pid alone may have been reused. */
function startOf(pid: number): string | undefined {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)?.split(' ') ?? [];
    return fields[0] === 'Z' ? undefined : fields[19];
  } catch {
    return undefined;
  }
}

function start(name: string, { file, pod, uid }: StaticPod): void {
  const [command = '', ...args] = pod.spec.containers[0]?.command ?? [];
  // Each start gets its own log, numbered by the pod's restart count.
  const logs = `/var/log/pods/kube-system_${name}_${uid}/${name}`;
  mkdirSync(logs, { recursive: true });
  const log = openSync(path.join(logs, `${readdirSync(logs).length}.log`), 'a');
  const child: ChildProcess = spawn(command, args, { detached: true, stdio: ['ignore', log, log] });
  closeSync(log);
  child.on('error', (error) => console.error(`${name}: ${error.message}`));
  child.on('exit', (code, signal) => console.error(`${name}: ended with ${code ?? signal}`));
  const pid = child.pid ?? -1;
  console.error(`${name}: started as ${pid} from ${file}`);
  const graceMs = (pod.spec.terminationGracePeriodSeconds ?? 30) * 1000;
  running.set(name, { pid, started: startOf(pid) ?? '', uid, graceMs, stopping: false });
}

function stop(name: string, one: Running): void {
  one.stopping = true;
  console.error(`${name}: TERM to ${one.pid}`);
  kill(one, 'SIGTERM');
  setTimeout(() => kill(one, 'SIGKILL'), one.graceMs);
}

function kill(one: Running, signal: NodeJS.Signals): void {
  if (startOf(one.pid) !== one.started) return;
  try {
    process.kill(one.pid, signal);
  } catch {
    // The process has just exited.
  }
}

function sync(): void {
  scanIfDue();
  for (const [name, one] of running) {
    if (startOf(one.pid) !== one.started) {
      running.delete(name);
      if (!one.stopping) backOff(name, one.uid);
    } else if (!one.stopping && wanted.byName.get(name)?.uid !== one.uid) stop(name, one);
  }
  for (const [name, pod] of wanted.byName) {
    // Do not replace a pod that is still terminating.
    if (!running.has(name) && !isBackingOff(pod.uid)) start(name, pod);
  }
  writeFileSync(stateFile, JSON.stringify([...running]));
}

// Resume stopping any pod that was terminating when the previous kubelet exited.
for (const [name, one] of running) if (one.stopping) stop(name, one);
watch(manifests, (_event, file) => {
  if (file !== null) noticeChange(file);
  sync();
});
setInterval(sync, TICK_MS);
sync();
