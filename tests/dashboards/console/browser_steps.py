"""Steps that a person takes in the console."""


async def press(place, name):
    button = place.get_by_role("button", name=name, exact=True)
    await button.wait_for()
    await button.page.wait_for_load_state()  # a button shows before the script that handles it has loaded
    await button.click()


async def follow(place, name):
    await place.get_by_role("link", name=name).first.click()


async def sign_in(page, site, name, role):
    await page.goto(await site.invite(name, role))
    async with page.expect_navigation():
        await page.get_by_role("button").click()
    await page.goto(site.console_url)
