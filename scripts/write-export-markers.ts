// Writes the Python copy of the names that the export shares with the CLI and the services.
import { writeFile } from 'node:fs/promises';
import { EXPORT_MARKERS_FILE, renderExportMarkers } from './export-markers.ts';

await writeFile(new URL(`../${EXPORT_MARKERS_FILE}`, import.meta.url), renderExportMarkers());
