// Pipelines copy the files of `deploy files` by name, and overlays patch its resources and containers by name.
import path from 'node:path';
import { parseAllDocuments } from 'yaml';
import { readFiles } from '../hook-recorder.ts';
import type { Shell } from '../shell.ts';
import { type Scenario, type ScenarioStep, scriptStep } from './step.ts';

const CONFIGS = {
  hosts: '{hosts: [a.example], image: "colonnade:1"}',
  kubernetes: '{kubernetes: colonnade, image: "colonnade:1", url: "https://pillars.example"}',
};

function listResources(yaml: string): string[] {
  return parseAllDocuments(yaml).flatMap((document) => {
    const { kind, metadata, spec } = document.toJS() ?? {};
    if (!metadata) return [];
    const resource = `${kind}/${metadata.name}`;
    const members: { name?: string; port?: number }[] = spec?.template?.spec.containers ?? spec?.ports ?? [];
    return [resource, ...members.map(({ name, port }) => [resource, name, port].filter(Boolean).join(' '))];
  });
}

function writeFiles(folder: string, situation: string): ScenarioStep<Shell> {
  return {
    name: `deploy files for ${folder}, ${situation}`,
    exits: [0],
    async observe({ dir, run }) {
      // Files may be added, so their number isn't compared.
      const result = await run(`cd ${folder}; colonnade deploy files out | sed -E '/^files /s/[0-9]+/N/'`);
      const files = Object.entries(await readFiles(path.join(dir, folder)));
      const resources = files.flatMap(([name, text]) =>
        /^out\/[^/]+\.yaml$/u.test(name) ? listResources(text) : [],
      );
      return { ...result, files: files.map(([name]) => name), resources };
    },
  };
}

export const DEPLOY_FILES_SCENARIO: Scenario = {
  name: 'deploy-files',
  start: async (shell) => shell,
  steps: [
    ...Object.entries(CONFIGS).flatMap(([folder, config]) => [
      scriptStep(`configure ${folder}`, `mkdir ${folder}; echo '${config}' > ${folder}/colonnade.yaml`),
      writeFiles(folder, 'in a new folder'),
    ]),
    // An upgrade may reissue the servers' certificates, but keeps their keys and CAs. `.used` only lists the secrets.
    scriptStep(
      'note the secrets',
      "find */secrets -type f ! -name .used '(' ! -name '*.crt' -o -name '*ca.crt' ')' -exec cksum {} + > checksums",
      { upgrades: true },
    ),
    ...Object.keys(CONFIGS).map((folder) => writeFiles(folder, 'once more')),
    scriptStep(
      'check that no secret has changed',
      "cut -d' ' -f3 checksums | xargs cksum | diff checksums -",
    ),
  ],
};
