"""Make a TLS context offer X25519 first, as browsers and most clients do (shell).

OpenSSL computes a key for its first group in every handshake. Where the system's settings put P-384 there, that doubles
the cost of a fresh probe. A server without X25519 picks a later group, in TLS 1.3 with one more round trip.

``SSLContext.set_ecdh_curve`` would leave a single group, so this calls SSL_CTX_set1_groups_list(3) itself.
"""

import _ssl
import contextlib
import ssl
import sys

GROUPS = b"X25519:P-256:X448:P-521:P-384:ffdhe2048:ffdhe3072:ffdhe4096:ffdhe6144:ffdhe8192"
"""The default of OpenSSL 3.0 to 3.4. Later versions begin with a post-quantum group, which is left as it is."""
_SSL_CTRL_SET_GROUPS_LIST = 92


def prefer_x25519(context: ssl.SSLContext) -> bool:
    """Return True if the groups were set. With another Python or OpenSSL, or in FIPS mode, the system's settings stay."""
    is_known_python = sys.implementation.name == "cpython" and sys.version_info < (3, 15)
    if not is_known_python or not ssl.OPENSSL_VERSION.startswith(tuple(f"OpenSSL 3.{minor}." for minor in range(5))):
        return False
    with contextlib.suppress(ImportError, AttributeError, OSError):
        import ctypes  # noqa: PLC0415 -- not every Python has it

        library = ctypes.PyDLL(_ssl.__file__)  # finds the very OpenSSL that Python uses
        if library.EVP_default_properties_is_fips_enabled(None):
            return False
        control = library.SSL_CTX_ctrl
        control.argtypes = (ctypes.c_void_p, ctypes.c_int, ctypes.c_long, ctypes.c_char_p)
        control.restype = ctypes.c_long
        # The SSL_CTX pointer is the first field of PySSLContext (Modules/_ssl.c).
        pointer = ctypes.c_void_p.from_address(id(context) + object.__basicsize__)
        is_set = control(pointer, _SSL_CTRL_SET_GROUPS_LIST, 0, GROUPS) == 1
        library.ERR_clear_error()
        return bool(is_set)
    return False
