/** The message for an operator when this release finds a token, a store or a folder from release 0.1. */
export const NEW_FLEET_NEEDED =
  'Nothing was changed. Such a fleet cannot be upgraded or healed: keep it running on its old release, make a new fleet with this one, and have people run "holdfast setup --profile PROFILE" with the new profile and then "holdfast move" (docs/operate/new-fleet.md, "Leave a fleet of release 0.1")';
