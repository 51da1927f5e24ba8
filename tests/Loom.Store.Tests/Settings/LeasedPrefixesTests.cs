using Loom.Store.Model;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Settings;

/// <summary>How a user names the prefixes of read leases, in the options and in the setting.</summary>
[TestFixture]
internal sealed class LeasedPrefixesTests
{
    [TestCase("users", "does not end with a slash: write 'users/'", "users/")]
    [TestCase("users/r/", "is only a part of a map: write 'users/'", "users/")]
    [TestCase("shop/users/i", "is only a part of a map: write 'shop/users/'", "shop/users/")]
    [TestCase("users/~fill/", "is only a part of a map: write 'users/'", "users/")]
    [TestCase("a/,b/", "as a plain text of its own", "a/")]
    [TestCase("", "is empty", "config/")]
    public void A_wrong_prefix_in_the_options_says_what_to_write(string wrong, string advice, string right)
    {
        Assert.That(ErrorsOf([wrong]), Has.Exactly(1).Contains(advice));
        Assert.That(ErrorsOf([right]), Is.Empty);
    }

    [Test]
    public void The_options_bound_the_number_and_the_length_of_the_prefixes()
    {
        string[] many = [.. Enumerable.Range(0, 33).Select(number => $"{number}/")];
        Assert.That(ErrorsOf(many), Has.Exactly(1).Contains("may have 32 prefixes"));
        Assert.That(ErrorsOf(many[1..]), Is.Empty);
        Assert.That(ErrorsOf([new string('x', 1000) + "/"]), Has.Exactly(1).Contains("1000 characters"));
    }

    [Test]
    public void Members_that_list_the_prefixes_in_different_orders_offer_the_same_first_value()
    {
        LoomOptions options = new() { ReadLeasePrefixes = ["flags/", "config/", "flags/"] };
        Assert.That(SharedSetting.FirstValues(options), Has.Member("read-leases=on,config/,flags/"));
    }

    [TestCase("users")]
    [TestCase("on,users")]
    [TestCase("users/r/")]
    [TestCase("off,users/")]
    [TestCase("on,")]
    [TestCase("users/,2s")]
    public async Task A_wrong_value_of_the_setting_says_how_to_name_a_map(string value)
    {
        await using LoomStore store = ImmediateNode.OpenStore(out _);
        LoomException? refused = await Assert.CatchAsync<LoomException>(async () =>
            await store.Cluster.PreviewSettingAsync("read-leases", value)
        );
        Assert.That(refused, ErrorCode.Is(LoomErrorCode.InvalidRequest).And.Message.Contains("name and a slash"));
    }

    [Test]
    public async Task Each_value_replaces_the_prefixes_and_only_a_duration_replaces_the_duration()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out _);
        List<string> values = [];
        foreach (string value in (string[])["flags/, config/", "2s,users/", "config/", "on", "on,users/", "off"])
        {
            SettingChange change = await store.Cluster.ChangeSettingAsync("read-leases", value);
            Assert.That(
                store.Cluster.Settings.Single(one => one.Name == "read-leases").Value,
                Is.EqualTo(change.NewValue)
            );
            values.Add(change.NewValue);
        }

        Assert.That(values, Is.EqualTo(["1s,config/,flags/", "2s,users/", "2s,config/", "2s", "2s,users/", "off"]));
    }

    private static List<string> ErrorsOf(string[] prefixes) =>
        new LoomOptions { ReadLeasePrefixes = prefixes }.Errors();
}
