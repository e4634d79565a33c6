// This entry point also runs in the browser.
export { checkOutline } from './check.ts';
export {
  canYieldSecret,
  type FoundMarker,
  findField,
  getMember,
  isInSecret,
  listMarkerReferences,
  listMarkers,
  mapMarkers,
  markScalarsSecret,
  setField,
} from './fields.ts';
export {
  buildGenerateMarker,
  GENERATED_PILLAR_PREFIX,
  getGeneratedPillarName,
  getGeneratedState,
  getGeneratedValue,
  getRecipe,
  isGeneratedPillarName,
  listDroppedRecipes,
  listSealedFields,
  stripGeneratedState,
} from './generated.ts';
export {
  createMarker,
  decodeOutlineKey,
  encodeOutlineKey,
  FIELD_ID_PATTERN,
  getMarkerContent,
  getMarkerTag,
  isMarker,
  isReferenceTag,
  isScalarTag,
  type MarkerTag,
  outlineToValue,
  type ReferenceTag,
  valueToOutline,
} from './markers.ts';
export {
  describeFieldPath,
  findMemberKeyOrIndex,
  formatFieldPath,
  formatReference,
  isGrainReference,
  type PathStep,
  type PillarReference,
  parsePath,
  parseReference,
  parseTextTemplate,
} from './paths.ts';
export { formatOutline } from './text.ts';
