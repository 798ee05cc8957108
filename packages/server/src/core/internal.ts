/** For JWP's own packages: the history's files and their conversions. These names may change in any release. */
export type {
  ByteRange,
  FileChange,
  FileWrite,
  HistoryFiles,
  Moment,
} from './broker/history/segments/files.js'
export { Manifest, UnusableManifest } from './broker/history/segments/manifest.js'
export { MemoryFiles } from './broker/history/segments/memory-files.js'
export type { HistoryCopy, HistoryPart } from './broker/history/storage/chunk-export.js'
export {
  ChunkImport,
  inBatches,
  isSameBatch,
  type ImportedChunk,
} from './broker/history/storage/chunk-import.js'
export { ClosedHistory } from './broker/history/storage/closed-history.js'
export type { ChunkSize, FormerChunks } from './broker/history/storage/former-chunks.js'
