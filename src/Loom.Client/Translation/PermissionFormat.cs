using Google.Protobuf;
using Loom.Client.Protos;

namespace Loom.Client.Translation;

/// <summary>Converts a permission into its message and back. The client and the server each do both.</summary>
internal static class PermissionFormat
{
    public static RangePermission Encode(Permission permission)
    {
        ArgumentNullException.ThrowIfNull(permission);
        RangePermission message = Encode(permission.Range);
        message.Kind = (int)permission.Kind;
        return message;
    }

    /// <summary>Returns the message for a revocation, which names only the keys.</summary>
    public static RangePermission Encode(KeyRange range) =>
        new() { Key = ByteString.CopyFrom(range.Start.Span), RangeEnd = ByteString.CopyFrom(range.End.Span) };

    public static Permission Decode(RangePermission message) =>
        new((PermissionKind)message.Kind, new KeyRange(message.Key.Memory, message.RangeEnd.Memory));
}
