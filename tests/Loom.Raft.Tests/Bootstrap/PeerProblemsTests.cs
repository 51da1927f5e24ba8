using Loom.Raft.Bootstrap;
using Loom.Raft.Tests.Transport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Bootstrap;

public sealed class PeerProblemsTests
{
    // A further member of a cluster of three had the same long advice ten times in its log.
    [Test]
    public void What_all_members_say_is_said_once()
    {
        LinesLog lines = new();
        PeerProblems troubles = new(lines);
        foreach (int id in new[] { 3, 1, 2, 1 })
        {
            _ = troubles.Note(new MemberId((ulong)id), new PeerProblem($"m{id}", IsTheirs: true, "it is formed"));
        }
        Assert.That(lines.Lines, Is.EqualTo(new[] { "m3 refuses this member: it is formed" }));
        Assert.That(troubles.Text, Is.EqualTo("m1, m2, m3 refuse this member: it is formed"));
        _ = troubles.Note(new MemberId(1), new PeerProblem("m1", IsTheirs: false, "it is another one"));
        Assert.That(
            troubles.Text,
            Is.EqualTo("this member refuses m1: it is another one; m2, m3 refuse this member: it is formed")
        );
        troubles.ForgetAllBut(id => id == new MemberId(1));
        troubles.Forget(new MemberId(1));
        Assert.That((troubles.Text, lines.Lines.Length), Is.EqualTo(((string?)null, 2)));
    }
}
