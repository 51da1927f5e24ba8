using Loom.Raft.Platform;
using NUnit.Framework;

namespace Loom.Raft.Tests.Platform;

/// <summary>Only damage may make a member give its state up, on every system.</summary>
public sealed class FileErrorsTests
{
    [TestCase(0x80070020u, true, TestName = "A virus scanner that holds the file is an obstacle on Windows")]
    [TestCase(0x80070070u, true, TestName = "A full disk is an obstacle on Windows")]
    [TestCase(0x80070017u, false, TestName = "A CRC error is damage on Windows")]
    [TestCase(0x80070002u, false, TestName = "A missing file is damage on Windows")]
    [TestCase(0x80131620u, false, TestName = "An IOException of our own is no obstacle on Windows")]
    public void On_Windows(uint error, bool isObstacle) =>
        Assert.That(FileErrors.Windows.IsObstacle((int)error), Is.EqualTo(isObstacle));

    /// <summary>94 is EBADMSG on macOS, and 74 is on Linux.</summary>
    [Test]
    public void The_same_number_means_another_thing_on_macOS() =>
        Assert.That(
            (FileErrors.MacOS.IsObstacle(94), FileErrors.Linux.IsObstacle(94), FileErrors.Linux.IsObstacle(74)),
            Is.EqualTo((false, true, false))
        );
}
