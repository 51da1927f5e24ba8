namespace Loom.Store.Model;

/// <summary>Formats a member's datacenter for a message. The datacenter may be missing.</summary>
internal static class PlaceText
{
    /// <summary>Returns a text such as " in east", or an empty text if there is no datacenter.</summary>
    public static string In(string? datacenter) => string.IsNullOrEmpty(datacenter) ? "" : $" in {datacenter}";
}
