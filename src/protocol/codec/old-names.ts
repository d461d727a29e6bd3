/** JSON fields and properties under the names that earlier releases gave them. Runs in browsers too. */

/**
 * `membership` was `standing`, in `/ready`, in the status of a development fleet and in the operator's
 * overview.
 */
export function withOldMembershipName<T extends { readonly membership?: string | undefined }>(
  state: T,
): T & { readonly standing?: T['membership'] } {
  return state.membership === undefined ? state : { ...state, standing: state.membership };
}
