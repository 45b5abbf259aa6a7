"""``join --allow-secret`` limits the variables and files that a centre may name."""

import pytest

from canary.joining.permissions import NotAllowed, Permissions


def test_without_the_option_any_secret_may_be_named(tmp_path):
    Permissions().require_variable("SHOP_TOKEN")
    Permissions().require_readable(tmp_path / "token")


@pytest.mark.parametrize("allowed", ["SHOP_TOKEN", "SHOP_*"])
def test_only_allowed_variables_may_be_named(allowed):
    permissions = Permissions(secrets=(allowed,))
    permissions.require_variable("SHOP_TOKEN")
    with pytest.raises(NotAllowed, match="--allow-secret MY_SHOP_TOKEN"):
        permissions.require_variable("MY_SHOP_TOKEN")


@pytest.mark.parametrize("allowed", ["shop", "shop/token", "shop/t*"])
@pytest.mark.parametrize("refused", ["shop2", "shop/../shop2", "shop/link"])
def test_only_allowed_files_may_be_named(tmp_path, allowed, refused):
    (tmp_path / "shop").mkdir()
    (tmp_path / "shop/token").touch()
    (tmp_path / "shop2").touch()
    (tmp_path / "shop/link").symlink_to(tmp_path / "shop2")
    permissions = Permissions(secrets=(str(tmp_path / allowed),))
    permissions.require_readable(tmp_path / "shop/token")
    with pytest.raises(NotAllowed, match="may not read"):
        permissions.require_readable(tmp_path / refused)
