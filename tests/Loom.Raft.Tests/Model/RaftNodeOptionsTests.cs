using Loom.Raft.Options;
using Loom.Store.Tests.Model;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Model;

internal sealed class RaftNodeOptionsTests
{
    [Test]
    [Category(Tier.Slow)]
    public void Properties_their_comments_and_their_checks_say_what_the_table_says()
    {
        List<string> differences = OptionProperties.Differences<RaftNodeOptions>(
            OptionProperties.In(typeof(RaftOptionTable)),
            options => options.Errors()
        );
        Assert.That(differences, Is.Empty, string.Join('\n', differences));
    }
}
