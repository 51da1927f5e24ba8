namespace Loom;

/// <summary>
/// Declares that an object with its own identity is stored inside the record that holds it: as a part of that record, such as
/// the lines of an order, or as a deliberate copy, such as the customer as it was at the time of the order.
/// </summary>
/// <remarks>
/// A map rejects a class with a navigation property, because a write to another map would never update the stored copy. Put
/// this attribute on the property to accept that, or on the class of its value to accept it everywhere. It covers all objects
/// inside that value, and does not change what is stored.
/// </remarks>
[AttributeUsage(
    AttributeTargets.Property
        | AttributeTargets.Field
        | AttributeTargets.Class
        | AttributeTargets.Struct
        | AttributeTargets.Interface
)]
public sealed class LoomEmbeddedAttribute : Attribute;
