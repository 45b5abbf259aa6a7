"""Loading the checks of a documented example."""

from fivenines.config import parse


def checks_of(example, shop):
    text = example.replace("https://shop.example", shop.url).replace("https://login.example", shop.login_url)
    return parse(f"defaults: {{ca_file: {shop.folder}/cert.pem}}\n{text}", "example.yaml").canary.checks
