using System.Text.Json.Serialization;

namespace Loom.Administration;

/// <summary>What a <see cref="Permission"/> allows on its keys.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<PermissionKind>))]
public enum PermissionKind : byte
{
    // The numbers are etcd's, and are stored: never renumber.

    /// <summary>Allows reading and watching the keys.</summary>
    Read = 0,

    /// <summary>Allows putting and deleting the keys, but not reading them.</summary>
    Write = 1,

    /// <summary>Allows reading, watching, putting and deleting the keys.</summary>
    ReadWrite = 2,
}
