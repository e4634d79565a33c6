// Preloaded into a service, to give it a clock and network paths of its own.
const { readFileSync, watchFile } = require('node:fs');
const { Socket } = require('node:net');

const { FAULTY_CLOCK_FILE: file = '', FAULTY_DETOURS: detours = '{}' } = process.env;

// The file says how far the date is ahead, and optionally how much of that is time that has passed.
const readClock = () => readFileSync(file, 'utf8').split(' ').map(Number);
let [aheadMs = 0, passedMs = 0] = readClock();
const passedAtStartMs = passedMs;
watchFile(file, { interval: 250, persistent: false }, () => {
  [aheadMs = 0, passedMs = 0] = readClock();
  endDuePauses();
});
const monotonic = performance.now.bind(performance);
performance.now = () => monotonic() + passedMs - passedAtStartMs;

// Timers follow the kernel's clock, so the pauses of jobs are ended here. Their callback is named `end`.
const pauses = new Map();
globalThis.setTimeout = new Proxy(setTimeout, {
  apply(real, self, args) {
    const timer = Reflect.apply(real, self, args);
    const [end, ms] = args;
    if (ms >= 2000 && /^end\d*$/u.test(end.name)) pauses.set(timer, { end, atMs: performance.now() + ms });
    return timer;
  },
});
function endDuePauses() {
  for (const [timer, { end, atMs }] of [...pauses]) {
    if (timer._destroyed) pauses.delete(timer);
    else if (atMs <= performance.now()) end();
  }
}

const { now } = Date;
Date.now = () => now() + aheadMs;
globalThis.Date = new Proxy(Date, {
  construct: (real, args, target) => Reflect.construct(real, args.length > 0 ? args : [Date.now()], target),
});

// Clients learn the real addresses of a cluster's members, so a setting cannot send them through a link.
const ports = JSON.parse(detours);
const { connect } = Socket.prototype;
Socket.prototype.connect = function (...args) {
  const normalized = Array.isArray(args[0]) ? args[0] : args;
  const [to] = normalized;
  normalized[0] = typeof to === 'object' ? { ...to, port: ports[to.port] ?? to.port } : (ports[to] ?? to);
  return Reflect.apply(connect, this, args);
};
