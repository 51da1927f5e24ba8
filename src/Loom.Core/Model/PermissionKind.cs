using System.Text.Json.Serialization;

namespace Loom.Administration;

/// <summary>What a permission permits. Values are etcd's, and are stored: never renumber.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<PermissionKind>))]
public enum PermissionKind : byte
{
    /// <summary>Reading and watching.</summary>
    Read = 0,

    /// <summary>Putting and deleting; not reading.</summary>
    Write = 1,

    /// <summary>Both.</summary>
    ReadWrite = 2,
}
