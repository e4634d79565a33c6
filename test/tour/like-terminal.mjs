// The tour captures the CLI's output to check it. With this preloaded, the CLI still prints the short sentences that
// readers get when they repeat a command in a terminal, instead of every field.
Object.assign(process.stdout, { isTTY: true, columns: 160 });
