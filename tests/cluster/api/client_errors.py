"""Reading the errors that boto3 raises."""

import pytest
from botocore.exceptions import ClientError


def refusal(call, **parameters):
    with pytest.raises(ClientError) as caught:
        call(**parameters)
    return caught.value.response


def message(call, **parameters):
    error = refusal(call, **parameters)["Error"]
    assert error["Code"] == "ValidationException", error
    return error["Message"]
