using System.Text;
using Loom.Raft.Platform;

namespace Loom.Raft.DataDirectory;

/// <summary>
/// A file in the data directory that refuses each start, because this directory and the cluster that serves have different
/// histories. Without it, a start would serve clients, or give its data up, until it has noticed that again.
/// Clients may have written here, so the directory is never put aside by itself. The name is the mark. The content is
/// UTF-8 text for the operator, and is not read.
/// </summary>
/// <param name="fileName">The name of the file.</param>
/// <param name="advice">Says what has happened to the directory with this path, and what to do.</param>
internal sealed class StopMark(string fileName, Func<string, string> advice)
{
    /// <summary>This member's cluster was formed beside one that still serves (N6).</summary>
    public static StopMark SecondCluster { get; } =
        new("second-cluster", static directory =>
            $"{directory} belongs to a second cluster, which was formed while the first one could not be heard. "
            + "Keep this directory: the first cluster lacks what clients wrote here. "
            + "To join the first cluster, start this member with an empty directory. "
            + $"To go on with the second one, stop the members of the first, and delete {directory}/second-cluster."
        );

    /// <summary>A restored or recovered cluster has taken the place of this member's (H4).</summary>
    public static StopMark Replaced { get; } =
        new("replaced", static directory =>
            $"{directory} belongs to an old cluster, which a restored or recovered one has replaced. So this member serves no more. "
            + "Keep this directory: it may hold writes that the new cluster lacks, and loom recover can read it. "
            + "To join the new cluster, start this member with an empty directory. "
            + $"Only if the new cluster is a mistake, stop its members, and delete {directory}/replaced."
        );

    /// <summary>This member holds committed entries that its cluster has lost (E16). A snapshot would overwrite them.</summary>
    public static StopMark LostWrites { get; } =
        new("lost-writes", static directory =>
            $"{directory} holds acknowledged writes that its cluster has lost, and may be their only copy. Keep it. "
            + "For how to read them, run: loom explain writes-lost. To join the cluster without them, start this member with an empty directory."
        );

    /// <exception cref="RaftException">CannotOpen: the directory has a mark.</exception>
    public static void RequireNone(IFileSystem files, string directory)
    {
        SecondCluster.RequireAbsent(files, directory);
        Replaced.RequireAbsent(files, directory);
        LostWrites.RequireAbsent(files, directory);
    }

    /// <summary>Durable on return.</summary>
    /// <returns>Why the member ends.</returns>
    public RaftException Write(IFileSystem files, string directory, string what)
    {
        using IFile file = files.Open($"{directory}/{fileName}", create: true);
        files.FlushDirectory(directory);
        try
        {
            file.Write(0, Encoding.UTF8.GetBytes(what + "\n"));
            file.Flush();
        }
        catch (NoSpaceException)
        {
            // An empty file takes no block, and is a mark, too.
        }
        return new RaftException(RaftErrorCode.Stopped, $"{what}. {advice(directory)}");
    }

    private void RequireAbsent(IFileSystem files, string directory)
    {
        if (files.FileExists($"{directory}/{fileName}"))
        {
            throw RaftException.CannotOpen(advice(directory));
        }
    }
}
