using System.Reflection;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Update;

namespace Loom.EntityFrameworkCore.Saving;

/// <summary>Shows the application the values that a <c>SaveChanges</c> under way has generated.</summary>
/// <remarks>EF Core gives them to the entities only after the save. A job with the id of a new order would then hold 0.</remarks>
internal static class GeneratedValues
{
    /// <summary>Sets the generated values in the entities for the time of a call.</summary>
    public static void Lend(IEnumerable<IUpdateEntry> entries, Action call)
    {
        List<(object Entity, MemberInfo Member, object? Before)> lent = [];
        try
        {
            foreach (IUpdateEntry entry in entries.Where(one => one.EntityState != EntityState.Deleted))
            {
                object entity = entry.ToEntityEntry().Entity;
                foreach (IProperty property in entry.EntityType.GetProperties())
                {
                    if (
                        entry.HasStoreGeneratedValue(property)
                        && !property.IsShadowProperty()
                        && !property.IsIndexerProperty()
                    )
                    {
                        MemberInfo member = property.GetMemberInfo(forMaterialization: false, forSet: true);
                        lent.Add((entity, member, property.GetGetter().GetClrValue(entity)));
                        Set(entity, member, entry.GetCurrentValue(property));
                    }
                }
            }

            call();
        }
        finally
        {
            lent.ForEach(one => Set(one.Entity, one.Member, one.Before));
        }
    }

    private static void Set(object entity, MemberInfo member, object? value)
    {
        if (member is FieldInfo field)
        {
            field.SetValue(entity, value);
        }
        else
        {
            ((PropertyInfo)member).SetValue(entity, value);
        }
    }
}
