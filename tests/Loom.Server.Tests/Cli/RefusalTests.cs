using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>Goal: a refusal for rights says who was refused what. Ann may read and write the prefix a.</summary>
[TestFixture]
internal sealed class RefusalTests : WithNode
{
    [Test]
    [Category(Tier.Slow)]
    public async Task A_refusal_names_the_user_and_the_key()
    {
        EnableUsers();
        (string Line, string Refused)[] cases =
        [
            ("put b 1", "write the key \"b\"."),
            ("get b", "read the key \"b\"."),
            ("get b --prefix", "read all keys from \"b\" to \"c\"."),
            ("del b\u001b", "write the key \"b\\x1b\"."),
            ("get " + new string('b', 50_000), $"read the key \"{new string('b', 100)}...\"."),
            ("events", "make this call."),
        ];
        foreach ((string line, string refused) in cases)
        {
            CommandRun run = await LoomAsync(line + " --user ann:pw");
            Assert.That(run.Error, Does.StartWith($"error LOOM1066: The user \"ann\" may not {refused}"));
        }
    }
}
