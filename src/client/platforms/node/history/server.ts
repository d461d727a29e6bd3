/** The Node entry point of `@holdfast/client/history/server`. Its `deleteAccount` connects with Node's defaults. */
import {
  type DeletionBackend,
  type DeletionRequest,
  deleteAccountWith,
} from '../../backend/history/delete-account.ts';
import { connect } from '../connect.ts';

export * from '../../backend/history/index.ts';

export function deleteAccount(request: DeletionRequest, backend: DeletionBackend): Promise<DeletionRequest> {
  return deleteAccountWith(connect, request, backend);
}
