using System.Text;
using Loom.Raft.Platform;

namespace Loom.Raft.DataDirectory;

/// <summary>
/// Written when a running member learns that its directory has forgotten what it promised (E1): the file
/// DIRECTORY/forgotten. The next start does not take part with this directory any more.
/// <code>
/// u32 magic "LMFG" | u16 version = 1 | u16 length of the text | u32 CRC-32C of all but itself | text, UTF-8: who
/// noticed what
/// </code>
/// </summary>
internal static class ForgottenMark
{
    public const string FileName = "forgotten";
    private const int MaxText = 4096;

    // "LMFG"
    private static readonly SmallFileFormat Format = new(0x47464D4C, version: 1);

    /// <summary>Durable on return.</summary>
    public static void Write(IFileSystem files, string directory, string what)
    {
        byte[] text = Encoding.UTF8.GetBytes(what);
        text = text.Length > MaxText ? text[..MaxText] : text;
        try
        {
            SmallFile.Replace(files, directory, FileName, Format.Seal(text, extra: text.Length));
        }
        catch (NoSpaceException)
        {
            // The name alone is the mark, and an empty file takes no block.
            using IFile empty = files.Open($"{directory}/{FileName}", create: true);
            empty.Flush();
            files.FlushDirectory(directory);
        }
    }

    /// <summary>Refuses a directory that has the mark, whether the mark is intact or not.</summary>
    /// <exception cref="CorruptionException">There is one.</exception>
    public static void RequireNone(IFileSystem files, string directory)
    {
        if (SmallFile.Read(files, $"{directory}/{FileName}", SmallFileFormat.HeadBytes + MaxText) is not { } bytes)
        {
            return;
        }

        bool intact =
            Format.IsIntact(bytes) && bytes.Length == SmallFileFormat.HeadBytes + SmallFileFormat.ExtraOf(bytes);
        throw OutOfDate(
            directory,
            intact
                ? Encoding.UTF8.GetString(bytes.AsSpan(SmallFileFormat.HeadBytes))
                : "it says that this directory is out of date, in words that are damaged or found no space"
        );
    }

    /// <summary>What is wrong with a directory that has forgotten what it promised.</summary>
    public static CorruptionException OutOfDate(string path, string what) =>
        new(
            path,
            $"{path} is out of date: {what}. This directory must not vote or count any more: move it away and let the member join again with an empty one."
        );
}
