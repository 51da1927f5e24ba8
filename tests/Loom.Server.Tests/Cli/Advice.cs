using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>
/// Does what a message tells an operator to do: the command is taken out of the message as it stands there, and only
/// its capital words are filled in.
/// </summary>
internal static class Advice
{
    /// <summary>Runs a command that a message names, against a member. It must succeed.</summary>
    /// <param name="message">What the operator reads.</param>
    /// <param name="command">The command as it stands in the message.</param>
    /// <param name="endpoint">The member.</param>
    /// <param name="names">What the capital words stand for; a user without a password gets the one of the
    /// test.</param>
    public static async Task<string> FollowAsync(
        string message,
        string command,
        string endpoint,
        params (string Word, string Value)[] names
    )
    {
        Assert.That(message, Does.Contain(command));
        string[] words =
        [
            .. command
                .Split(' ')
                .Select(word =>
                    names.Aggregate(word, (w, name) => w.Replace(name.Word, name.Value, StringComparison.Ordinal))
                ),
        ];
        if (words[0] == "etcdctl")
        {
            return Interop.Run("etcdctl", ["--endpoints", endpoint, .. words[1..]]);
        }

        Assert.That(words[0], Is.EqualTo("loom"));
        CommandRun run = await CommandRun.OfAsync([
            "--endpoints",
            endpoint,
            .. words[1..].Select(word => word == "''" ? "" : word),
        ]);
        Assert.That(run.Code, Is.Zero, run.Error);
        return run.Output;
    }

    /// <summary>What <c>loom explain</c> says of a code, which is the hint of the command line, too.</summary>
    public static string Of(int code) => LoomError.Find((LoomErrorCode)code)!.Fix;
}
