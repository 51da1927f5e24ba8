namespace Loom.Store.Model;

/// <summary>A member need not have a datacenter.</summary>
internal static class PlaceText
{
    /// <summary>" in east", or nothing.</summary>
    public static string In(string? datacenter) => string.IsNullOrEmpty(datacenter) ? "" : $" in {datacenter}";
}
