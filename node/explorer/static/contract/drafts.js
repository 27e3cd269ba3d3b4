// Stores the state of forms in the tab's session storage, so that it survives a reload or a change of shard.

import { tabStorage } from "../lib/storage.js";

/** Restore a field's content from the draft `key`, and store each change there. Return the field. */
export function withDraft(field, key) {
  const draft = tabStorage.get(key);
  if (draft !== null && (!field.options || [...field.options].some((option) => option.value === draft))) field.value = draft;
  field.addEventListener("input", () => tabStorage.set(key, field.value));
  return field;
}

/** Restore whether a `details` element is open, and store each change. Return the element. */
export function withFolding(details, key) {
  details.open = tabStorage.get(key) === "open";
  details.addEventListener("toggle", () => tabStorage.set(key, details.open ? "open" : null));
  return details;
}
