"""A module for Synapse that signs access tokens for the vault. signer.py is in docs/integrate/login.md."""

import re
from pathlib import Path

from signer import Signer
from synapse.module_api import (
    DirectServeJsonResource,
    ModuleApi,
    SynapseRequest,
    parse_json_object_from_request,
)
from synapse.module_api.errors import Codes, SynapseError

THUMBPRINT = re.compile(r"[A-Za-z0-9_-]{43}")


class HoldfastLogin(DirectServeJsonResource):
    """GET gives the public keys. POST takes {"nonce"} from a user who is logged in, and gives {"token"}."""

    def __init__(self, config: dict[str, str], api: ModuleApi) -> None:
        super().__init__()
        self.api = api
        self.signer = Signer(Path(config["key_file"]).read_bytes(), config["issuer"], config["audience"])
        api.register_web_resource("/_synapse/client/holdfast", self)

    async def _async_render_GET(self, request: SynapseRequest) -> tuple[int, dict]:
        return 200, self.signer.jwks

    async def _async_render_POST(self, request: SynapseRequest) -> tuple[int, dict]:
        requester = await self.api.get_user_by_req(request)  # refuses guests
        nonce = parse_json_object_from_request(request).get("nonce")
        if not isinstance(nonce, str) or not THUMBPRINT.fullmatch(nonce):
            raise SynapseError(400, "Expected the nonce that the SDK gives to login", Codes.INVALID_PARAM)
        # Synapse never gives a user id to another person, also after a deactivation.
        return 200, {"token": self.signer.sign(requester.user.to_string(), nonce)}
