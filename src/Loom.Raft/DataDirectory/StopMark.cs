using System.Text;
using Loom.Raft.Platform;

namespace Loom.Raft.DataDirectory;

/// <summary>
/// A file in the data directory that makes each start fail, because this directory and the serving cluster have
/// different histories.
/// </summary>
/// <remarks>
/// Without the file, a restarted member would serve clients, or give up its data, until it noticed the difference
/// again. Clients may have written to this directory, so Loom never sets it aside automatically. The file's name is the
/// mark. Its content is UTF-8 text for the operator, and Loom does not read it.
/// </remarks>
/// <param name="fileName">The name of the file.</param>
/// <param name="advice">Returns, for the path of the directory, a text that says what has happened and what to
/// do.</param>
internal sealed class StopMark(string fileName, Func<string, string> advice)
{
    /// <summary>
    /// The mark for a member whose cluster was formed beside another one that still serves (rule N6).
    /// </summary>
    public static StopMark SecondCluster { get; } =
        new("second-cluster", static directory =>
            $"{directory} belongs to a second cluster, which was formed while the first one could not be heard. "
            + "Keep this directory: the first cluster lacks what clients wrote here. "
            + "To join the first cluster, start this member with an empty directory. "
            + $"To go on with the second one, stop the members of the first, and delete {directory}/second-cluster."
        );

    /// <summary>The mark for a member whose cluster was replaced by a restored or recovered one (rule H4).</summary>
    public static StopMark Replaced { get; } =
        new("replaced", static directory =>
            $"{directory} belongs to an old cluster, which a restored or recovered one has replaced. So this member serves no more. "
            + "Keep this directory: it may hold writes that the new cluster lacks, and loom recover can read it. "
            + "To join the new cluster, start this member with an empty directory. "
            + $"Only if the new cluster is a mistake, stop its members, and delete {directory}/replaced."
        );

    /// <summary>
    /// The mark for a member that holds committed entries which its cluster has lost, and which a snapshot would
    /// overwrite (rule E16).
    /// </summary>
    public static StopMark LostWrites { get; } =
        new("lost-writes", static directory =>
            $"{directory} holds acknowledged writes that its cluster has lost, and may be their only copy. Keep it. "
            + "For how to read them, run: loom explain writes-lost. To join the cluster without them, start this member with an empty directory."
        );

    /// <summary>
    /// Throws if the data directory has any <see cref="StopMark"/>, which is a file that forbids a start.
    /// </summary>
    /// <exception cref="RaftException">CannotOpen: the directory has a mark.</exception>
    public static void RequireNone(IFileSystem files, string directory)
    {
        SecondCluster.RequireAbsent(files, directory);
        Replaced.RequireAbsent(files, directory);
        LostWrites.RequireAbsent(files, directory);
    }

    /// <summary>
    /// Durably writes the file that makes each later start fail, with a text that says what was noticed.
    /// </summary>
    /// <returns>The error with which the member stops.</returns>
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
            // An empty file needs no free block, and is a valid mark too.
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
