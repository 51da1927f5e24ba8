using Loom.Raft;
using Loom.Raft.Model;

namespace Loom.Store.State;

/// <summary>Creates the errors for a part of a checkpoint or snapshot that cannot be decoded.</summary>
internal static class StateErrors
{
    /// <summary>
    /// Decodes a part of a checkpoint or snapshot with <paramref name="read"/>. If the bytes end early or some are left
    /// over, it throws an error that reports <paramref name="part"/> as damaged.
    /// </summary>
    public static T Read<T>(string part, ReadOnlySpan<byte> bytes, WireDecoder<T> read)
    {
        try
        {
            WireReader reader = new(bytes);
            T value = read(ref reader);
            reader.End();
            return value;
        }
        catch (WireException exception)
        {
            throw Damaged(part, exception.Message);
        }
    }

    public static void RequireFormat(string part, byte format, byte known)
    {
        if (format != known)
        {
            throw OtherVersion.OfFormat(part, format, known);
        }
    }

    public static RaftException Damaged(string part, string what) =>
        RaftException.Corruption(
            $"{part} is damaged ({what}). The checkpoint or snapshot that holds it cannot be used."
        );

    public static RaftException Unknown(string what) =>
        new OtherVersion($"{what}, which this version of Loom does not know").ToError();
}
